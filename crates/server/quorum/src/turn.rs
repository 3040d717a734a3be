//! One turn of the quorum: the order in which due work is done, and the time of the next turn.

use ottla_metadata::{Controller, commands::Tick};
use ottla_raft::machine::Input;
use ottla_types::{Mono, Now};

use super::{
    features,
    forwarding::Requester,
    lifecycle::Lifecycle,
    log::MetadataLogError,
    quorum::{Quorum, QuorumOutput},
    reserve::with_reserve,
};

impl Quorum {
    /// Processes all inputs and timers that are due, and returns what the caller has to do.
    ///
    /// # Errors
    /// When the metadata log cannot be written, or has records that cannot be applied. The node must stop.
    pub fn turn(&mut self, now: Now) -> Result<Vec<QuorumOutput>, MetadataLogError> {
        self.advance_clock(now.mono);
        self.extend_sessions(now.mono);
        self.links.expire(now.mono);
        let is_due = |deadline: Mono| now.mono >= deadline;
        if self.raft.next_deadline().is_some_and(is_due) {
            self.raft.handle(now.mono, Input::Tick);
        }
        while let Err(error) = self.do_due_work(now) {
            match error {
                MetadataLogError::Damaged(reason) => self.repair_log(now, reason)?,
                error => return Err(error),
            }
        }
        if self.raft.would_begin_second_log() {
            return Err(MetadataLogError::ClusterExists);
        }
        // No acknowledgement leaves this node before the turn ends.
        self.mark_end(now)?;
        self.note_committed();
        self.commit_removals();
        if let Some(id) = self
            .lifecycle
            .as_ref()
            .and_then(|life| life.overdue(now.mono))
        {
            return Err(MetadataLogError::DirectoryNotReported(id));
        }
        if self.log.snapshot_if_due(now, &self.committed)? {
            self.report_snapshots(now);
        }
        self.reserve.restore(now.mono);
        self.check_leader(now.mono);
        self.check_voter_directory(now.mono);
        let mut outputs = std::mem::take(&mut self.outputs);
        // Publish before any reply, so that a client that gets one finds the change in the image; but after the
        // registration, so that the broker epoch is known when the image with this broker is published.
        self.has_caught_up |= self.raft.is_caught_up();
        let is_registration = |output: &QuorumOutput| matches!(output, QuorumOutput::Registered(_));
        outputs.sort_by_key(|output| !is_registration(output));
        if self.has_caught_up
            && let Some(image) = self.unpublished.take()
        {
            features::check_image(&image)?;
            let place = outputs.iter().filter(|it| is_registration(it)).count();
            outputs.insert(place, QuorumOutput::Publish(image));
        }
        let orders = self.links.take_orders().into_iter();
        outputs.extend(orders.map(QuorumOutput::Link));
        Ok(outputs)
    }

    fn do_due_work(&mut self, now: Now) -> Result<(), MetadataLogError> {
        self.log.check_files(now.mono)?;
        loop {
            while let Some(order) = self.raft.poll_output() {
                self.carry_out(now, order)?;
            }
            if let Some((context, result)) = self.links.take_completed() {
                self.on_completed(now, context, result)?;
            } else if !self.start_due_task(now)? && !self.sync_log(now)? {
                return Ok(());
            }
        }
    }

    /// When [`Self::turn`] must be called at the latest.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Mono> {
        let controller = self
            .leading
            .as_ref()
            .and_then(|leading| leading.controller.next_deadline());
        let can_speak = self.leading.is_some() || self.controller_at().is_some();
        let lifecycle = self.lifecycle.as_ref().filter(|_| can_speak);
        let lifecycle = lifecycle.and_then(Lifecycle::next_deadline);
        let held = self.pending_commands_deadline(can_speak);
        let registration = (can_speak && self.must_register()).then_some(self.register_at);
        let joining = can_speak && self.needed_voter_change().is_some();
        let joining = joining.then_some(self.voter_change_at);
        let all = [
            self.raft.next_deadline(),
            self.links.next_deadline(),
            controller,
            lifecycle,
            held,
            registration,
            joining,
            self.shutdown_deadline,
            self.probes_due_at(),
            self.liveness_deadline(),
        ];
        all.into_iter().flatten().min()
    }

    /// Starts one task that is due: the controller's activation, a request to the controller, or a tick. Returns
    /// whether any was.
    fn start_due_task(&mut self, now: Now) -> Result<bool, MetadataLogError> {
        if self.leading.is_none()
            && let Some(epoch) = self.raft.append_epoch()
        {
            self.lead(now, epoch)?;
            return Ok(true);
        }
        // The heartbeat goes before the tick: after a pause of this process, its own broker's session must not
        // expire before the heartbeat is processed.
        if self.send_lifecycle_request(now)?
            || self.send_pending_commands(now)?
            || self.register(now)
            || self.probe_all(now)
            || self.request_voter_change(now)?
            || self.check_liveness(now)?
        {
            return Ok(true);
        }
        let controller = self.leading.as_ref().map(|leading| &leading.controller);
        let due = controller.and_then(Controller::next_deadline);
        if due.is_some_and(|deadline| now.mono >= deadline) {
            self.decide(now, Tick, Requester::Nobody, |()| None)?;
            return Ok(true);
        }
        Ok(false)
    }

    /// Syncs the metadata log if `raft` has asked for that, and returns whether it had. A turn does this last, when
    /// there is nothing else to do, so that all its records share one sync.
    fn sync_log(&mut self, now: Now) -> Result<bool, MetadataLogError> {
        let is_due = std::mem::take(&mut self.is_sync_due);
        if is_due {
            let end = with_reserve(&mut self.reserve, now, || self.log.sync())?;
            self.raft.handle(now.mono, Input::Synced { end });
        }
        Ok(is_due)
    }
}
