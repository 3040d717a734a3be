//! [`Reloaded`]: credentials from a file that another program renews.

use std::{
    fmt,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use futures_util::future::BoxFuture;
use object_store::CredentialProvider;
use ottla_types::text::Escaped;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::keys::read_secret_file;

const INTERVAL: Duration = Duration::from_secs(5);

/// The error says what the file lacks, and has none of its contents.
type Parse<T> = fn(&[u8]) -> Result<T, &'static str>;

pub(super) struct Reloaded<T> {
    path: PathBuf,
    parse: Parse<T>,
    /// The last valid credentials, and the time of the last attempt to read them.
    current: Mutex<(Arc<T>, Instant)>,
    /// Held while the file is read, so that a file system that hangs blocks one thread.
    reading: Arc<tokio::sync::Mutex<()>>,
}

impl<T> fmt::Debug for Reloaded<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Reloaded").field(&self.path).finish()
    }
}

impl<T: Send + Sync + 'static> Reloaded<T> {
    pub(super) fn open(path: &Path, parse: Parse<T>) -> Result<Self, String> {
        Ok(Self {
            path: path.to_owned(),
            parse,
            current: Mutex::new((Arc::new(load(path, parse)?), Instant::now())),
            reading: Arc::default(),
        })
    }

    async fn at(&self, now: Instant) -> Arc<T> {
        {
            let mut current = self.current.lock();
            if now < current.1 + INTERVAL {
                return Arc::clone(&current.0);
            }
            current.1 = now;
        }
        let Ok(reading) = Arc::clone(&self.reading).try_lock_owned() else {
            return Arc::clone(&self.current.lock().0);
        };
        let (path, parse) = (self.path.clone(), self.parse);
        let loaded = tokio::task::spawn_blocking(move || {
            let _reading = reading;
            load(&path, parse)
        })
        .await;
        match loaded.unwrap_or_else(|error| Err(error.to_string())) {
            Ok(credentials) => self.current.lock().0 = Arc::new(credentials),
            Err(error) => {
                tracing::warn!("The previous credentials of the object store stay in use: {error}")
            }
        }
        Arc::clone(&self.current.lock().0)
    }
}

fn load<T>(path: &Path, parse: Parse<T>) -> Result<T, String> {
    parse(&read_secret_file(path)?)
        .map_err(|problem| format!("{} {problem}", Escaped(path.display())))
}

impl<T: Send + Sync + 'static> CredentialProvider for Reloaded<T> {
    type Credential = T;

    fn get_credential<'this, 'future>(
        &'this self,
    ) -> BoxFuture<'future, object_store::Result<Arc<T>>>
    where
        'this: 'future,
        Self: 'future,
    {
        Box::pin(async move { Ok(self.at(Instant::now()).await) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_renewed_file_is_used_and_an_invalid_one_is_not() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("credentials");
        std::fs::write(&path, [1]).unwrap();
        let file = Reloaded::open(&path, |bytes| bytes.first().copied().ok_or("is empty")).unwrap();
        let start = file.current.lock().1;
        std::fs::write(&path, [2]).unwrap();
        assert_eq!(*file.at(start).await, 1);
        assert_eq!(*file.at(start + INTERVAL).await, 2);
        std::fs::write(&path, []).unwrap();
        assert_eq!(*file.at(start + INTERVAL * 2).await, 2);
    }
}
