//! The listings of a [`Bucket`], put together from the pages of its store.

use ottla_tiering::StoreError;

use crate::{
    Bucket, ObjectInfo,
    backend::{ListQuery, is_valid_key},
    error::{StoreResult, corrupt, unavailable},
};

/// The most entries of one listing, which is held in memory.
const MAX_LISTED: usize = 10_000_000;

/// The result of [`Bucket::list_level`], in the order of the keys.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Listing {
    /// The objects on this level.
    pub objects: Vec<ObjectInfo>,
    /// The common beginnings of deeper keys, each with its final slash. In a directory, a folder may be empty.
    pub folders: Vec<String>,
}

impl Listing {
    pub(crate) const fn count(&self) -> usize {
        self.objects.len() + self.folders.len()
    }
}

impl Bucket {
    /// Lists the objects whose keys begin with `prefix`, at any depth, in the order of their keys.
    ///
    /// # Errors
    /// When the store fails or does not exist, or more than ten million objects match.
    pub async fn list(&self, prefix: &str) -> Result<Vec<ObjectInfo>, StoreError> {
        self.list_after(prefix, "", usize::MAX).await
    }

    /// The first `limit` objects of [`Self::list`] whose keys are greater than `after`.
    ///
    /// # Errors
    /// As for [`Self::list`].
    pub async fn list_after(
        &self,
        prefix: &str,
        after: &str,
        limit: usize,
    ) -> Result<Vec<ObjectInfo>, StoreError> {
        let query = ListQuery {
            prefix: self.full_key(prefix),
            after: (!after.is_empty()).then(|| self.full_key(after)),
            is_one_level: false,
            limit: limit.clamp(1, MAX_LISTED + 1),
        };
        let mut objects = self.listing(&query).await?.objects;
        objects.truncate(limit);
        Ok(objects)
    }

    /// Lists the keys that begin with `prefix`, each only up to the next slash. The prefix may end within a name.
    ///
    /// # Errors
    /// As for [`Self::list`].
    pub async fn list_level(&self, prefix: &str) -> Result<Listing, StoreError> {
        let query = ListQuery {
            prefix: self.full_key(prefix),
            after: None,
            is_one_level: true,
            limit: MAX_LISTED + 1,
        };
        self.listing(&query).await
    }

    async fn listing(&self, query: &ListQuery) -> StoreResult<Listing> {
        self.confirm_recently().await?;
        let pages = self.pages(query).await;
        let mut all = pages.map_err(|error| self.failure("list", &query.prefix, &error))?;
        self.confirm_recently().await?;
        let keys = all.objects.iter_mut().map(|object| &mut object.key);
        for key in keys.chain(&mut all.folders) {
            key.drain(..self.prefix.len());
        }
        all.objects
            .sort_unstable_by(|left, right| left.key.cmp(&right.key));
        all.folders.sort_unstable();
        all.folders.dedup();
        Ok(all)
    }

    async fn pages(&self, query: &ListQuery) -> StoreResult<Listing> {
        if !is_valid_key(&format!("{}x", query.prefix)) {
            return Err(corrupt("the prefix is not valid"));
        }
        let (mut all, mut token) = (Listing::default(), None::<String>);
        loop {
            let page = self
                .attempt(|| self.backend.list(query, token.clone()))
                .await?;
            all.objects.extend(page.entries.objects);
            all.folders.extend(page.entries.folders);
            if all.count() > MAX_LISTED {
                return Err(unavailable(format_args!(
                    "there are more than {MAX_LISTED} objects"
                )));
            }
            if page.next.is_none() || (page.is_ordered && all.count() >= query.limit) {
                return Ok(all);
            }
            if page.next == token {
                return Err(unavailable("the store repeats a page"));
            }
            token = page.next;
        }
    }
}
