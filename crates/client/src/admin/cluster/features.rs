//! The feature levels of a cluster (KIP-584).

use std::collections::BTreeMap;

use ottla_protocol::messages::{
    ApiVersionsRequest, ApiVersionsResponse, UpdateFeaturesRequest, UpdateFeaturesResponse,
    update_features_request::FeatureUpdateKey,
};
use ottla_types::ErrorCode;

use crate::{Admin, ClientError, Reply, coordinator::millis};

/// The features that a node supports.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Features {
    /// The levels of each feature, by name.
    pub levels: BTreeMap<String, FeatureLevels>,
    /// The epoch of the finalized levels, if the node knows them.
    pub epoch: Option<i64>,
}

/// The levels of a feature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FeatureLevels {
    /// The lowest level that the node supports.
    pub min: i16,
    /// The highest level that the node supports.
    pub max: i16,
    /// The level in use in the cluster; 0 if the feature is disabled.
    pub finalized: i16,
}

/// The direction in which a level may change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum UpdateKind {
    /// To the same or a higher level.
    Upgrade,
    /// To a lower level, if no metadata is lost.
    SafeDowngrade,
    /// To a lower level, even if metadata is lost.
    UnsafeDowngrade,
}

/// A new level for a feature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FeatureUpdate {
    level: i16,
    kind: UpdateKind,
}

impl FeatureUpdate {
    /// A change to `level`. Level 0 disables the feature.
    ///
    /// # Errors
    /// [`ClientError::Argument`] for a negative level, and for an upgrade to 0.
    pub fn new(level: i16, kind: UpdateKind) -> Result<Self, ClientError> {
        let mistake = match (level, kind) {
            (0, UpdateKind::Upgrade) => {
                "The upgradeType flag should be set to SAFE_DOWNGRADE or UNSAFE_DOWNGRADE when the provided maxVersionLevel:0 is < 1."
            }
            (..0, _) => "Cannot specify a negative version level.",
            _ => return Ok(Self { level, kind }),
        };
        Err(ClientError::Argument(mistake.into()))
    }

    /// The new level.
    #[must_use]
    pub const fn level(self) -> i16 {
        self.level
    }
}

impl Admin {
    /// The features that the node with the id `node` supports, or else any node, and their finalized levels.
    ///
    /// # Errors
    /// The errors of [`Admin::brokers`].
    pub async fn describe_features(&self, node: Option<i32>) -> Result<Features, ClientError> {
        let call = "describeFeatures";
        let request = ApiVersionsRequest {
            client_software_name: "ottla".into(),
            client_software_version: env!("CARGO_PKG_VERSION").into(),
            ..ApiVersionsRequest::default()
        };
        let Some(node) = node else {
            return self.ask_cluster(call, request, features).await;
        };
        let request = &request;
        self.ask_one_broker(node, call, |connection| async move {
            features(&connection.call(request).await?)
        })
        .await
    }

    /// Changes the finalized levels of features, or only checks the changes if `validate_only` is set. Returns
    /// the result for each feature. Since Kafka 4.0, all changes succeed or fail together.
    ///
    /// # Errors
    /// [`ClientError::Argument`] if `updates` or a name in it is empty. [`ClientError::Api`] if the controller
    /// refuses all changes. Otherwise as [`Admin::brokers`].
    pub async fn update_features(
        &self,
        updates: &BTreeMap<String, FeatureUpdate>,
        validate_only: bool,
    ) -> Result<BTreeMap<String, Result<(), ClientError>>, ClientError> {
        if updates.is_empty() {
            let text = "Feature updates can not be null or empty.";
            return Err(ClientError::Argument(text.into()));
        }
        if updates.keys().any(|name| name.trim().is_empty()) {
            let text = "Provided feature can not be empty.";
            return Err(ClientError::Argument(text.into()));
        }
        let mut keys: Vec<_> = updates.iter().map(key).collect();
        // The controller names the first change that fails. This is the order of Apache's client.
        ottla_types::java::sort_like_hash_map(&mut keys, |key| &key.feature);
        let request = UpdateFeaturesRequest {
            timeout_ms: millis(self.cluster().config().request_timeout),
            feature_updates: keys,
            validate_only,
            ..UpdateFeaturesRequest::default()
        };
        let answered = self.ask_cluster("updateFeatures", request, |reply| {
            let response = reply.decode(UpdateFeaturesResponse::decode)?;
            ClientError::check(response.error_code, response.error_message.as_deref())?;
            let results = response.results.iter().map(|it| {
                let result = ClientError::check(it.error_code, it.error_message.as_deref());
                (it.feature.to_string(), result)
            });
            Ok(results.collect::<BTreeMap<_, _>>())
        });
        let answers = answered.await?;
        let results = updates.keys().map(|name| {
            let result = match answers.get(name) {
                Some(result) => result.clone(),
                None if answers.is_empty() => Ok(()),
                None => {
                    let text = format!(
                        "The controller response did not contain a result for feature {name}"
                    );
                    ClientError::check(ErrorCode::UNKNOWN_SERVER_ERROR, Some(&text))
                }
            };
            (name.clone(), result)
        });
        Ok(results.collect())
    }
}

fn key((name, update): (&String, &FeatureUpdate)) -> FeatureUpdateKey<'static> {
    FeatureUpdateKey {
        feature: name.clone().into(),
        max_version_level: update.level,
        upgrade_type: match update.kind {
            UpdateKind::Upgrade => 1,
            UpdateKind::SafeDowngrade => 2,
            UpdateKind::UnsafeDowngrade => 3,
        },
        ..FeatureUpdateKey::default()
    }
}

fn features(reply: &Reply) -> Result<Features, ClientError> {
    let response = reply.decode(ApiVersionsResponse::decode)?;
    ClientError::check(response.error_code, None)?;
    let levels = response.supported_features.iter().map(|feature| {
        let mut finalized = response.finalized_features.iter();
        let finalized = finalized.find(|it| it.name == feature.name);
        let levels = FeatureLevels {
            min: feature.min_version,
            max: feature.max_version,
            finalized: finalized.map_or(0, |it| it.max_version_level),
        };
        (feature.name.to_string(), levels)
    });
    Ok(Features {
        levels: levels.collect(),
        epoch: Some(response.finalized_features_epoch).filter(|epoch| *epoch >= 0),
    })
}
