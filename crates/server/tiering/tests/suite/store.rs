//! A store that counts its calls and can fail, and the tests of the store in memory.

use std::{
    ops::Range,
    pin::pin,
    sync::{Arc, Mutex},
    task::{Context, Poll, Waker},
};

use bytes::Bytes;
use ottla_tiering::{
    FetchQuery, FetchedRecords, FoundRecord, MemorySegments, RemoteSegment, SearchQuery,
    SegmentData, SegmentIndexes, SegmentStore, StoreCall, StoreError, StoreErrorKind, StoreOutcome,
    StoreRequest,
};

use crate::fixtures::segment;

/// What the last query asked of the store.
#[derive(Clone, Debug, Default)]
pub(crate) struct Calls {
    pub(crate) reads: Vec<Range<u64>>,
    pub(crate) indexes: usize,
    pub(crate) forgets: usize,
}

#[derive(Default)]
pub(crate) struct TestStore {
    pub(crate) memory: MemorySegments,
    /// A read that includes this position fails.
    pub(crate) failing_position: Option<(u64, StoreErrorKind)>,
    pub(crate) failing_indexes: Option<StoreErrorKind>,
    calls: Mutex<Calls>,
}

impl TestStore {
    pub(crate) fn calls(&self) -> Calls {
        self.calls.lock().unwrap().clone()
    }

    pub(crate) fn fetch(&self, query: FetchQuery) -> Result<FetchedRecords, StoreError> {
        match self.run(StoreRequest::Fetch(query))? {
            StoreOutcome::Fetched(fetched) => Ok(fetched),
            other => panic!("{other:?}"),
        }
    }

    pub(crate) fn search(&self, query: SearchQuery) -> Result<Option<FoundRecord>, StoreError> {
        match self.run(StoreRequest::Search(query))? {
            StoreOutcome::Found(found) => Ok(found),
            other => panic!("{other:?}"),
        }
    }

    /// Changes the stored file and indexes of a segment.
    pub(crate) fn edit(
        &self,
        segment: &RemoteSegment,
        edit: impl FnOnce(&mut Vec<u8>, &mut SegmentIndexes),
    ) {
        let (log, mut indexes) = self.memory.get(segment).unwrap();
        let mut log = log.to_vec();
        edit(&mut log, &mut indexes);
        self.memory.insert(segment, log.into(), indexes);
    }

    fn run(&self, request: StoreRequest) -> Result<StoreOutcome, StoreError> {
        // The program that runs the node moves these futures between threads.
        fn sendable<F: Future + Send>(future: F) -> F {
            future
        }
        *self.calls.lock().unwrap() = Calls::default();
        let call = StoreCall::new(0, request);
        let future = pin!(sendable(call.run(self)));
        match future.poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(reply) => reply.result,
            Poll::Pending => panic!("the call is not ready"),
        }
    }
}

impl SegmentStore for TestStore {
    async fn copy(
        &self,
        segment: &RemoteSegment,
        data: Arc<dyn SegmentData>,
        indexes: &SegmentIndexes,
    ) -> Result<Option<Bytes>, StoreError> {
        self.memory.copy(segment, data, indexes).await
    }

    async fn check(&self, segment: &RemoteSegment) -> Result<(), StoreError> {
        self.memory.check(segment).await
    }

    async fn delete(&self, segment: &RemoteSegment) -> Result<(), StoreError> {
        self.memory.delete(segment).await
    }

    async fn indexes(&self, segment: &RemoteSegment) -> Result<SegmentIndexes, StoreError> {
        self.calls.lock().unwrap().indexes += 1;
        match self.failing_indexes {
            Some(kind) => Err(StoreError::new(kind, "injected")),
            None => self.memory.indexes(segment).await,
        }
    }

    async fn read(
        &self,
        segment: &RemoteSegment,
        range: Range<u64>,
        following: &[Arc<RemoteSegment>],
    ) -> Result<Bytes, StoreError> {
        assert!(
            range.start < range.end && range.end <= segment.size,
            "{range:?}"
        );
        self.calls.lock().unwrap().reads.push(range.clone());
        match self.failing_position {
            Some((position, kind)) if range.contains(&position) => {
                Err(StoreError::new(kind, "injected"))
            }
            _ => self.memory.read(segment, range, following).await,
        }
    }

    fn forget(&self, _segment: &RemoteSegment) {
        self.calls.lock().unwrap().forgets += 1;
    }
}

#[test]
fn the_store_in_memory_keeps_a_segment_from_its_copy_to_its_deletion() {
    let (store, segment) = (MemorySegments::new(), Arc::new(segment(1, 0..1, &[(0, 0)])));
    let run = |request| {
        store
            .answer(&StoreCall::new(0, request))
            .result
            .map(drop)
            .map_err(|e| e.kind())
    };
    let copy = |data: &'static [u8]| {
        let data = Arc::new(Bytes::from_static(data));
        run(StoreRequest::Copy(
            segment.clone(),
            data,
            SegmentIndexes::default(),
        ))
    };
    assert_eq!(copy(b"too short"), Err(StoreErrorKind::Local));
    assert_eq!(
        run(StoreRequest::Check(segment.clone())),
        Err(StoreErrorKind::NotFound)
    );

    assert_eq!(copy(b"0123456789 and more"), Ok(()));
    assert_eq!(run(StoreRequest::Check(segment.clone())), Ok(()));
    assert_eq!(
        (store.len(), store.segments()),
        (1, vec![(*segment).clone()])
    );
    assert_eq!(store.get(&segment).unwrap().0, "0123456789");

    assert_eq!(run(StoreRequest::Delete(segment.clone())), Ok(()));
    assert_eq!(run(StoreRequest::Delete(segment.clone())), Ok(()));
    assert!(store.is_empty() && !store.contains(&segment) && !store.remove(&segment));
}
