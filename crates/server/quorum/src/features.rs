//! The check that this release supports the feature levels of the cluster.

use ottla_metadata::{Image, state::supported_features};

use super::MetadataLogError;

/// Checks the finalized levels of a current image. Earlier levels do not matter: a feature may have been turned off.
pub(crate) fn check_image(image: &Image) -> Result<(), MetadataLogError> {
    image
        .features()
        .iter()
        .try_for_each(|(name, level)| check_level(name, level))
}

/// Checks that this release supports a finalized level of a feature.
///
/// # Errors
/// [`MetadataLogError::UnsupportedFeature`].
pub fn check_level(name: &str, level: i16) -> Result<(), MetadataLogError> {
    let (min, max) = supported_features()
        .get(name)
        .map_or((0, 0), |it| (it.min, it.max));
    if (min..=max).contains(&level) {
        return Ok(());
    }
    Err(MetadataLogError::UnsupportedFeature {
        name: name.to_owned(),
        level,
        min,
        max,
    })
}
