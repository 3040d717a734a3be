//! The same comparison for a tiered log, with the operations that only such a log has.

use proptest::prelude::*;

use super::{super::*, Policy, World, between, step};
use crate::log::LocalRetention;

#[derive(Clone, Copy, Debug)]
pub(super) enum Step {
    /// Local retention, with a part of the log uploaded.
    Offload { uploaded: u8, keep_bytes: u16 },
    /// Seals one of the closed segments, and restarts the log after it.
    RestartAfter(u8),
    /// Truncates the log in its remote part.
    TruncateRemote(u8),
}

fn tiered_step() -> impl Strategy<Value = super::Step> {
    let own = prop_oneof![
        10 => (128..=255u8, 0..600u16).prop_map(|(uploaded, keep_bytes)| Step::Offload { uploaded, keep_bytes }),
        3 => any::<u8>().prop_map(Step::RestartAfter),
        1 => any::<u8>().prop_map(Step::TruncateRemote),
    ];
    // A tiered log is never compacted.
    let common = step().prop_map(|step| match step {
        super::Step::Policy(_) => super::Step::Epoch,
        super::Step::Clean { .. } => super::Step::Replicate(255),
        step => step,
    });
    prop_oneof![5 => common, 1 => own.prop_map(super::Step::Tiered)]
}

impl World {
    fn tiered() -> Self {
        let mut world = Self::new(Policy::Delete);
        world.log().tiering().set_tiered(true);
        world.tiered_start = Some(0);
        world
    }

    pub(super) fn apply_tiered(&mut self, step: Step) {
        match step {
            Step::Offload {
                uploaded,
                keep_bytes,
            } => self.offload(between(0, self.end(), uploaded), keep_bytes),
            Step::RestartAfter(part) => self.restart_after(part),
            Step::TruncateRemote(part) => self.truncate_remote(part),
        }
    }

    fn offload(&mut self, uploaded_end: i64, keep_bytes: u16) {
        let (segments, mut size) = (self.log().segments(), self.log().size());
        let may_go = |pair: &&[(Offset, u64)]| {
            let (next, excess) = (pair[1].0.0, size.saturating_sub(keep_bytes.into()));
            size -= pair[0].1;
            let is_surplus = next <= uploaded_end && excess >= pair[0].1.max(1);
            next <= self.high_watermark && (next <= self.start || is_surplus)
        };
        let expected: Vec<_> = segments
            .windows(2)
            .take_while(may_go)
            .map(|pair| pair[0].0)
            .collect();
        let limits = LocalRetention::new(-1, keep_bytes.into(), Offset(uploaded_end));
        let removed = self.log().tiering().apply_local_retention(
            self.now(),
            Offset(self.high_watermark),
            limits,
        );
        assert_eq!(removed.unwrap(), expected);
        self.start = self.start.max(self.bases()[0]);
    }

    fn restart_after(&mut self, part: u8) {
        let bases = self.bases();
        let index = usize::from(part) % bases.len();
        let sealed = self
            .log()
            .tiering()
            .seal_segment(Offset(bases[index]))
            .unwrap();
        assert_eq!(sealed.is_some(), index + 1 < bases.len());
        let start = Offset(self.log_start());
        let Some(sealed) = sealed.filter(|sealed| sealed.next_offset > start) else {
            return;
        };
        let (epochs, producers) = (&sealed.leader_epochs, &sealed.producer_snapshot);
        let offset = sealed.next_offset;
        self.log()
            .tiering()
            .restart_after_remote(self.now(), start, offset, epochs, producers)
            .unwrap();
        self.cut(offset.0);
        self.start = offset.0;
        self.lower_to(offset.0);
    }

    fn truncate_remote(&mut self, part: u8) {
        let start = self.log_start();
        if start < self.start {
            let to = Offset(between(start, self.start - 1, part));
            assert_eq!(self.log().truncate_to(self.now(), to).unwrap().0, start);
            self.history = super::History::default();
            self.lower_to(start);
        }
    }

    /// Opens the log. Its start may fall back as far as the stored one, but never rises past a record.
    pub(super) fn open_tiered(&mut self, state: OpenState) -> Recovered {
        let opened = Log::open(
            Arc::new(self.fs.clone()),
            DIR.into(),
            self.config.clone(),
            state.in_mode(crate::log::OpenMode::Tiered),
        );
        let (log, recovered) = opened.unwrap();
        let start = log.log_start_offset().0;
        let first = self.history.batches.first().map_or(0, |it| it.first);
        assert!(
            (self.kept_start..=self.log_start().max(first)).contains(&start),
            "{start}"
        );
        self.log = Some(log);
        self.forgotten = self.end();
        self.tiered_start = Some(start);
        self.start = start.max(self.bases()[0]);
        recovered
    }

    /// Every offset of the remote part has an epoch, and none can be read.
    fn check_remote_part(&self) {
        let first = self
            .history
            .batches
            .first()
            .map_or(i64::MAX, |first| first.first);
        for offset in self.log_start()..self.start {
            let epoch = self.log().epoch_at(Offset(offset));
            assert!(epoch.is_some() || offset < first, "{offset}");
            assert!(
                self.log()
                    .read(Offset(offset), 1, Offset(self.end()), true)
                    .is_err()
            );
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn a_tiered_log_remembers_its_remote_batches(steps in prop::collection::vec(tiered_step(), 20..70)) {
        let mut world = World::tiered();
        for step in &steps {
            world.apply(step);
            world.check();
            world.check_remote_part();
        }
    }
}
