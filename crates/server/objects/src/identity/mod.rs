//! The identity of a bucket, which tells it from an empty mount point, a wrong prefix or another bucket.
//!
//! A cluster writes the marker `ottla/identity/ID` once, and records the id in its metadata. Only the existence of the
//! marker counts, so a copy of the bucket is accepted, and each cluster on a prefix has its own.
//!
//! I1  a guarded bucket writes, deletes and lists only while it has the marker
//! I2  it reports an object as missing, and a segment as uploaded, checked or deleted, only if it has the marker afterwards
//! I3  a cluster that may have used a bucket marks a location only if its objects are there, or an operator asks for it

mod claim;
mod guard;

use std::{fmt, sync::Arc, time::Duration};

use ottla_tiering::{RemoteSegment, StoreCause, StoreError, TieringReport};
use ottla_types::{
    TopicId, Uuid,
    extensions::{
        cluster_settings,
        objects::{self, MARKERS},
    },
    text::Escaped,
};
use parking_lot::Mutex;

pub(crate) use self::guard::Guard;
use crate::{Bucket, ObjectName};

/// The cluster-wide broker setting with the id.
pub const SETTING: &str = cluster_settings::BUCKET_ID;
/// The value with which an operator has the brokers accept their present location.
const NEW: &str = "new";
/// The value of a cluster that has written nothing yet.
const UNUSED: &str = "unused";
/// The time between two looks at the metadata while something is awaited.
const POLL: Duration = Duration::from_millis(20);

/// A broker's knowledge of its cluster.
pub trait Cluster: fmt::Debug + Send + Sync {
    /// The value of [`SETTING`], which is empty if it is not set. `None` while the broker has no metadata.
    fn setting(&self) -> Option<String>;

    /// Asks the controller to change [`SETTING`], without waiting.
    fn record(&self, value: &str);

    /// The traces of an earlier use of a bucket. `None` until they are known.
    fn traces(&self) -> Option<Traces>;

    /// Whether the catalogue lists this segment as finished, or cannot be read.
    fn may_read(&self, segment: &ObjectName) -> bool;

    /// Reports why the location is refused, or that it is accepted.
    fn report(&self, problem: Option<&StoreError>);
}

/// The facts by which a cluster without a recorded id recognizes its bucket.
#[derive(Clone, Debug, Default)]
pub struct Traces {
    /// The id of `__remote_log_metadata`, or zero.
    pub incarnation: TopicId,
    /// A few of the finished segments.
    pub segments: Vec<Arc<RemoteSegment>>,
    /// The prefix of the cluster's backup, if it may have written one.
    pub backup_prefix: Option<String>,
    /// Whether other brokers may mark a location at the same time.
    pub has_other_brokers: bool,
}

/// The identity of one broker's bucket. All its [guarded](Bucket::guarded) buckets share it.
#[derive(Debug)]
pub struct Identity {
    cluster: Arc<dyn Cluster>,
    known: Mutex<Option<Known>>,
    claiming: tokio::sync::Mutex<()>,
}

/// The last id of a bucket that this broker has used. It applies while the metadata has none.
#[derive(Debug)]
struct Known {
    id: String,
    /// Whether the id was chosen for the value [`NEW`] that the setting still has.
    is_replacement: bool,
}

impl Identity {
    /// Creates the identity. Sends no request.
    #[must_use]
    pub fn new(cluster: Arc<dyn Cluster>) -> Self {
        Self {
            cluster,
            known: Mutex::default(),
            claiming: tokio::sync::Mutex::default(),
        }
    }

    /// The id that the location must have; `None` if one is still to be chosen.
    fn expected(&self) -> Option<String> {
        let mut known = self.known.lock();
        match self.cluster.setting() {
            Some(id) if is_id(&id) => {
                *known = Some(Known {
                    id,
                    is_replacement: false,
                })
            }
            Some(value) if value == NEW => drop(known.take_if(|it| !it.is_replacement)),
            _ => {}
        }
        known.as_ref().map(|it| it.id.clone())
    }
}

/// Whether a value of [`SETTING`] names a marker.
#[must_use]
pub fn is_id(setting: &str) -> bool {
    !["", NEW, UNUSED].contains(&setting)
}

/// The error for a location that is not the cluster's. The remedy comes first, since the health report shortens long texts.
fn wrong_bucket(bucket: &Bucket, lacks: impl fmt::Display) -> StoreError {
    let message = format_args!(
        "{} Mount the bucket, or correct its URL and prefix. Only if it is lost \
         for good or was never used, set the cluster-wide broker setting {SETTING}={NEW}. {} lacks {lacks}",
        TieringReport::WRONG_BUCKET,
        bucket.location()
    );
    StoreError::because(StoreCause::WrongBucket, message)
}

impl Bucket {
    /// Checks that this is the bucket of the cluster whose [`SETTING`] has this value. Passes if the value is no id.
    ///
    /// # Errors
    /// When the marker is missing, or the store fails.
    pub async fn check_marker(&self, setting: &str) -> Result<(), StoreError> {
        let key = format!("{MARKERS}{setting}");
        if !is_id(setting) || self.has(&key).await? {
            return Ok(());
        }
        Err(wrong_bucket(
            self,
            format_args!("the object {}", Escaped(&key)),
        ))
    }

    /// Checks that some cluster has written to this location.
    ///
    /// # Errors
    /// When it has neither a topic's directory nor objects of Ottla, or the store fails.
    pub async fn check_used(&self) -> Result<(), StoreError> {
        let is_topic = |folder: &String| {
            let id = folder
                .len()
                .checked_sub(24)
                .and_then(|start| folder.get(start..));
            let id = id.and_then(|it| it.strip_prefix('-')?.strip_suffix('/'));
            id.is_some_and(|it| it.parse::<Uuid>().is_ok())
        };
        let own = self.list_level(objects::OWN).await?.folders;
        if own
            .iter()
            .any(|it| [MARKERS, objects::BACKUPS].contains(&it.as_str()))
            || self.list_level("").await?.folders.iter().any(is_topic)
        {
            return Ok(());
        }
        let message = format_args!(
            "{} is not the bucket of a cluster: it has no segments and no backup. Check the URL and its prefix, and \
             that a directory is mounted.",
            self.location()
        );
        Err(StoreError::because(StoreCause::WrongBucket, message))
    }

    async fn has(&self, key: &str) -> Result<bool, StoreError> {
        match self.size(&self.full_key(key)).await {
            Err(error) if error.reason() == StoreCause::Missing => Ok(false),
            other => other.map(|_| true),
        }
    }
}
