//! The broker's side of its registration with the controller: registration, heartbeats, controlled shutdown.
//!
//! Responsible for the content and the time of each request. Not responsible for sending it to the controller.
//!
//! L1  a heartbeat is sent only under the epoch of this process's registration
//! L2  after [`Lifecycle::shut_down`] every heartbeat asks for a controlled shutdown
//!
//! Spec: KIP-631 (broker registration and heartbeats).

use std::{collections::BTreeMap, time::Duration};

use ottla_metadata::{
    Consent,
    commands::{BrokerHeartbeat, HeartbeatReply, RegisterBroker},
    state::Endpoint,
};
use ottla_types::{BrokerEpoch, Mono, Offset, Uuid};

/// The end of the incarnation ids of brokers that send a heartbeat as soon as they have lost a connection or found a new
/// controller. Only their sessions may be shortened: Apache Kafka's brokers, whose ids are random, keep their interval.
const PROMPT_MARK: [u8; 4] = *b"ottl";

/// Whether the broker with this incarnation id has the [`PROMPT_MARK`], and has not turned fast failover off.
pub(crate) fn heartbeats_promptly(incarnation_id: Uuid) -> bool {
    incarnation_id.0.ends_with(&PROMPT_MARK) && !Consent::of(incarnation_id).keeps_session()
}

/// A request to the active controller.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum BrokerRequest {
    Register(RegisterBroker),
    Heartbeat(BrokerHeartbeat),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Unregistered,
    Fenced,
    Running,
    ShuttingDown,
    ShutDown,
}

/// The registration state of this broker process.
#[derive(Debug)]
pub(crate) struct Lifecycle {
    registration: RegisterBroker,
    interval: Duration,
    /// The interval of heartbeats while the active controller fences silent brokers early.
    short_interval: Option<Duration>,
    /// Whether the unanswered request went to a former controller, so that it is repeated without a pause.
    is_misdirected: bool,
    phase: Phase,
    epoch: BrokerEpoch,
    next_at: Option<Mono>,
    awaits_response: bool,
    /// Failed log directories, and whether the controller knows of each.
    failed_dirs: BTreeMap<Uuid, Report>,
    /// Cordoned log directories: the controller places no new replicas there.
    cordoned: Vec<Uuid>,
    /// Whether they have changed since the last heartbeat was sent.
    has_new_cordons: bool,
    /// Whether the broker asks not to be unfenced yet.
    stays_fenced: bool,
    /// Longest time from the failure of a log directory until the controller has confirmed the report.
    report_limit: Duration,
    /// Whether the controller has yet to learn of a change of the listeners.
    has_new_listeners: bool,
    /// The listeners in the last request, if that was a registration.
    sent_listeners: Option<Vec<Endpoint>>,
}

/// Whether the controller knows that a log directory has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Report {
    /// Not reported yet. The controller must have confirmed the report by this time.
    Due(Mono),
    /// Reported in the heartbeat that is being answered, with the same time limit.
    Sent(Mono),
    /// The controller has confirmed the report.
    Known,
}

impl Lifecycle {
    pub(crate) fn new(
        mut registration: RegisterBroker,
        interval: Duration,
        report_limit: Duration,
    ) -> Self {
        if let Some(end) = registration.incarnation_id.0.last_chunk_mut() {
            *end = PROMPT_MARK;
        }
        Self {
            registration,
            interval,
            short_interval: None,
            is_misdirected: false,
            phase: Phase::Unregistered,
            epoch: BrokerEpoch::NONE,
            next_at: None,
            awaits_response: false,
            failed_dirs: BTreeMap::new(),
            cordoned: Vec::new(),
            has_new_cordons: false,
            stays_fenced: false,
            report_limit,
            has_new_listeners: false,
            sent_listeners: None,
        }
    }

    /// Sets the advertised listeners. If they have changed, the registration is repeated, which keeps its epoch.
    pub(crate) fn advertise(&mut self, listeners: Vec<Endpoint>) {
        if self.registration.listeners != listeners {
            self.registration.listeners = listeners;
            self.has_new_listeners = true;
            self.next_at = None;
        }
    }

    /// Whether the registration is repeated now. A heartbeat comes between two attempts. The registration omits failed
    /// directories, so it waits until the controller has handled their failure.
    fn amends_now(&self) -> bool {
        self.has_new_listeners
            && self.phase == Phase::Running
            && self.sent_listeners.is_none()
            && self.failed_dirs.values().all(|it| *it == Report::Known)
    }

    /// Sets an interval of heartbeats that applies instead of the configured one.
    pub(crate) fn set_short_interval(&mut self, now: Mono, interval: Option<Duration>) {
        if interval != self.short_interval {
            self.short_interval = interval;
            if interval.is_some() && self.phase != Phase::Unregistered {
                self.heartbeat_now(now);
            }
        }
    }

    /// Notes that another node is the active controller now.
    pub(crate) const fn controller_changed(&mut self) {
        self.is_misdirected = self.awaits_response;
    }

    /// Notes a failed log directory, and makes a heartbeat due that reports it.
    pub(crate) fn directory_failed(&mut self, now: Mono, id: Uuid) {
        let due = Report::Due(now + self.report_limit);
        self.failed_dirs.entry(id).or_insert(due);
        if self.phase != Phase::Unregistered {
            self.next_at = None;
        }
    }

    /// Sets the cordoned log directories. If they have changed, a heartbeat is due that reports them.
    pub(crate) fn cordon(&mut self, directories: Vec<Uuid>) {
        if self.cordoned != directories {
            (self.cordoned, self.has_new_cordons) = (directories, true);
            if self.phase != Phase::Unregistered {
                self.next_at = None;
            }
        }
    }

    /// Sets whether the broker asks not to be unfenced. It has no effect on a broker that is unfenced.
    pub(crate) const fn stay_fenced(&mut self, stays_fenced: bool) {
        self.stays_fenced = stays_fenced;
    }

    /// A failed log directory whose report the controller has not confirmed in time.
    pub(crate) fn overdue(&self, now: Mono) -> Option<Uuid> {
        let is_overdue = |report: &Report| match report {
            Report::Due(limit) | Report::Sent(limit) => now >= *limit,
            Report::Known => false,
        };
        let found = self
            .failed_dirs
            .iter()
            .find(|(_, report)| is_overdue(report));
        found.map(|(id, _)| *id)
    }

    /// The request that is due now, to be sent to the active controller. `applied` is the offset of the last
    /// record in the image that this broker has published.
    pub(crate) fn next_request(&mut self, now: Mono, applied: Offset) -> Option<BrokerRequest> {
        let is_due = self.next_at.is_none_or(|at| now >= at);
        if self.awaits_response || !is_due || self.phase == Phase::ShutDown {
            return None;
        }
        (self.awaits_response, self.is_misdirected) = (true, false);
        let amends = self.amends_now();
        if self.phase == Phase::Unregistered || amends {
            let mut registration = self.registration.clone();
            let has_failed = |id: &Uuid| amends && self.failed_dirs.contains_key(id);
            registration.log_dirs.retain(|id| !has_failed(id));
            self.sent_listeners = Some(registration.listeners.clone());
            return Some(BrokerRequest::Register(registration));
        }
        (self.sent_listeners, self.has_new_cordons) = (None, false);
        for report in self.failed_dirs.values_mut() {
            if let Report::Due(limit) = *report {
                *report = Report::Sent(limit);
            }
        }
        Some(BrokerRequest::Heartbeat(BrokerHeartbeat {
            broker: self.registration.broker,
            broker_epoch: self.epoch,
            metadata_offset: applied,
            want_fence: self.stays_fenced && self.phase == Phase::Fenced,
            want_shut_down: self.phase == Phase::ShuttingDown,
            offline_log_dirs: self.failed_dirs.keys().copied().collect(),
            cordoned_log_dirs: Some(self.cordoned.clone()),
        }))
    }

    /// Processes the response to a registration; `None` if it was refused.
    pub(crate) fn registration_answered(&mut self, now: Mono, epoch: Option<BrokerEpoch>) {
        self.awaits_response = false;
        match epoch {
            Some(epoch) => {
                self.epoch = epoch;
                self.next_at = None;
                self.has_new_listeners =
                    self.sent_listeners.as_ref() != Some(&self.registration.listeners);
                if self.phase == Phase::Unregistered {
                    self.phase = Phase::Fenced;
                }
            }
            None if self.phase != Phase::Unregistered => self.next_at = None,
            None => self.next_at = Some(now + self.interval),
        }
    }

    /// Processes the response to a heartbeat; `None` if it failed and is to be repeated after the usual interval.
    pub(crate) fn heartbeat_answered(&mut self, now: Mono, reply: Option<HeartbeatReply>) {
        self.awaits_response = false;
        self.next_at = Some(now + self.short_interval.unwrap_or(self.interval));
        self.settle_reports(reply.is_some());
        let has_more = |report: &Report| matches!(report, Report::Due(_));
        if reply.is_some() && (self.has_new_cordons || self.failed_dirs.values().any(has_more)) {
            self.next_at = None;
        }
        let Some(reply) = reply else { return };
        match self.phase {
            Phase::ShuttingDown if reply.should_shut_down => self.phase = Phase::ShutDown,
            Phase::Fenced | Phase::Running => {
                if reply.is_fenced {
                    // The controller unfences this broker once a heartbeat reports that it has caught up with the
                    // metadata, or after a quarantine, which takes much longer.
                    self.phase = Phase::Fenced;
                    let is_kept_out = reply.is_caught_up && !self.stays_fenced;
                    let pause = if is_kept_out {
                        RETRY_PAUSE
                    } else {
                        WAITING_INTERVAL
                    };
                    self.next_at = Some(now + pause.min(self.interval));
                } else {
                    self.phase = Phase::Running;
                }
            }
            Phase::ShuttingDown => self.next_at = Some(now + WAITING_INTERVAL.min(self.interval)),
            Phase::Unregistered | Phase::ShutDown => {}
        }
    }

    /// The last request got no response, or an error: repeats it after a short pause.
    pub(crate) fn request_failed(&mut self, now: Mono) {
        self.awaits_response = false;
        self.settle_reports(false);
        self.next_at = (!self.is_misdirected).then(|| now + RETRY_PAUSE.min(self.interval));
    }

    /// Makes the next heartbeat due now, unless one is being answered.
    pub(crate) fn heartbeat_now(&mut self, now: Mono) {
        if !self.awaits_response {
            self.next_at = Some(now);
        }
    }

    /// The controller does not know this registration: registers again.
    pub(crate) fn register_again(&mut self) {
        if matches!(self.phase, Phase::Fenced | Phase::Running) {
            self.phase = Phase::Unregistered;
        }
    }

    /// This broker has published a newer image. While the controller waits for that, to unfence this broker or to
    /// end its shutdown, a heartbeat is due at once.
    pub(crate) fn caught_up(&mut self) {
        if matches!(self.phase, Phase::Fenced | Phase::ShuttingDown) {
            self.next_at = None;
        }
    }

    /// Notes whether the controller has confirmed the directory failures in the last heartbeat.
    fn settle_reports(&mut self, arrived: bool) {
        for report in self.failed_dirs.values_mut() {
            if let Report::Sent(limit) = *report {
                *report = if arrived {
                    Report::Known
                } else {
                    Report::Due(limit)
                };
            }
        }
    }

    /// Starts the controlled shutdown. It ends at once if this process has not registered.
    pub(crate) fn shut_down(&mut self) {
        self.phase = match self.phase {
            Phase::Unregistered | Phase::ShutDown => Phase::ShutDown,
            Phase::Fenced | Phase::Running | Phase::ShuttingDown => Phase::ShuttingDown,
        };
        self.next_at = None;
        self.awaits_response = false;
    }

    /// Stops the heartbeats without a controlled shutdown.
    pub(crate) fn stop(&mut self) {
        self.phase = Phase::ShutDown;
    }

    /// Whether the controlled shutdown has ended.
    pub(crate) fn is_shut_down(&self) -> bool {
        self.phase == Phase::ShutDown
    }

    /// Whether this broker is registered and unfenced.
    pub(crate) fn is_running(&self) -> bool {
        self.phase == Phase::Running
    }

    /// When the next request is due; `None` while one is being answered.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        if self.awaits_response || self.phase == Phase::ShutDown {
            return None;
        }
        Some(self.next_at.unwrap_or(Mono(0)))
    }
}

/// Interval of heartbeats while this broker waits to be unfenced or to be allowed to shut down.
const WAITING_INTERVAL: Duration = Duration::from_millis(20);
/// Pause before a failed request is repeated.
const RETRY_PAUSE: Duration = Duration::from_millis(200);

#[cfg(test)]
mod tests {
    use ottla_types::BrokerId;

    use super::*;

    fn lifecycle() -> Lifecycle {
        let registration = RegisterBroker {
            cluster_id: "c".to_owned(),
            broker: BrokerId(1),
            incarnation_id: Uuid::ZERO,
            listeners: Vec::new(),
            features: BTreeMap::new(),
            rack: None,
            log_dirs: Vec::new(),
            previous_broker_epoch: BrokerEpoch::NONE,
        };
        Lifecycle::new(
            registration,
            Duration::from_secs(2),
            Duration::from_secs(30),
        )
    }

    fn at(ms: u64) -> Mono {
        Mono(0) + Duration::from_millis(ms)
    }

    #[test]
    fn registers_beats_and_leaves() {
        let mut life = lifecycle();
        assert!(matches!(
            life.next_request(at(0), Offset(0)),
            Some(BrokerRequest::Register(_))
        ));
        assert_eq!(
            life.next_request(at(0), Offset(0)),
            None,
            "one request at a time"
        );
        life.registration_answered(at(1), Some(BrokerEpoch(7)));
        let Some(BrokerRequest::Heartbeat(beat)) = life.next_request(at(1), Offset(9)) else {
            panic!()
        };
        assert_eq!(
            (beat.broker_epoch, beat.metadata_offset),
            (BrokerEpoch(7), Offset(9))
        );
        let reply = |is_fenced: bool, should_shut_down| {
            Some(HeartbeatReply {
                is_caught_up: !is_fenced,
                is_fenced,
                should_shut_down,
            })
        };
        life.heartbeat_answered(at(2), reply(true, false));
        assert!(!life.is_running());
        assert!(life.next_request(at(5), Offset(9)).is_none());
        assert!(life.next_request(at(22), Offset(9)).is_some());
        life.heartbeat_answered(at(23), reply(false, false));
        assert!(life.is_running());
        assert_eq!(life.next_deadline(), Some(at(2023)));
        life.shut_down();
        let Some(BrokerRequest::Heartbeat(beat)) = life.next_request(at(30), Offset(9)) else {
            panic!()
        };
        assert!(beat.want_shut_down);
        life.heartbeat_answered(at(31), reply(false, true));
        assert!(life.is_shut_down());
        assert_eq!(life.next_deadline(), None);
    }

    #[test]
    fn says_at_once_how_far_it_has_come_while_that_matters() {
        let mut life = lifecycle();
        assert!(life.next_request(at(0), Offset(-1)).is_some());
        life.caught_up();
        assert_eq!(
            life.next_request(at(0), Offset(3)),
            None,
            "one request at a time"
        );
        life.registration_answered(at(0), Some(BrokerEpoch(7)));
        assert!(life.next_request(at(0), Offset(-1)).is_some());
        let reply = |is_fenced: bool| {
            Some(HeartbeatReply {
                is_caught_up: !is_fenced,
                is_fenced,
                should_shut_down: false,
            })
        };
        life.heartbeat_answered(at(1), reply(true));
        assert_eq!(life.next_request(at(2), Offset(3)), None);
        life.caught_up();
        assert!(life.next_request(at(2), Offset(4)).is_some());
        life.heartbeat_answered(at(2), reply(false));
        life.caught_up();
        assert_eq!(
            life.next_request(at(3), Offset(5)),
            None,
            "a running broker reports at the usual interval"
        );
    }

    #[test]
    fn a_failed_directory_is_reported_at_once_and_until_it_is_known() {
        let mut life = lifecycle();
        assert!(life.next_request(at(0), Offset(0)).is_some());
        life.registration_answered(at(0), Some(BrokerEpoch(7)));
        let (first, second) = (Uuid([1; 16]), Uuid([2; 16]));
        let running = Some(HeartbeatReply {
            is_caught_up: true,
            is_fenced: false,
            should_shut_down: false,
        });
        let beat = |life: &mut Lifecycle, ms| match life.next_request(at(ms), Offset(0)) {
            Some(BrokerRequest::Heartbeat(beat)) => Some(beat.offline_log_dirs),
            _ => None,
        };
        assert_eq!(beat(&mut life, 0), Some(vec![]));
        life.heartbeat_answered(at(1), running);
        life.directory_failed(at(10), first);
        assert_eq!(beat(&mut life, 10), Some(vec![first]));
        // A directory that fails while a heartbeat is being answered is reported by the next one, which is due at
        // once.
        life.directory_failed(at(11), second);
        assert_eq!(beat(&mut life, 11), None);
        life.heartbeat_answered(at(12), running);
        assert_eq!(beat(&mut life, 12), Some(vec![first, second]));
        life.heartbeat_answered(at(13), None);
        assert_eq!(life.overdue(at(30_010)), None);
        assert_eq!(life.overdue(at(30_011)), Some(second));
        assert_eq!(beat(&mut life, 2_013), Some(vec![first, second]));
        life.heartbeat_answered(at(2_014), running);
        assert_eq!(life.overdue(at(40_000)), None);
    }

    #[test]
    fn a_cordon_during_a_heartbeat_is_reported_right_after_it() {
        let mut life = lifecycle();
        assert!(life.next_request(at(0), Offset(0)).is_some());
        life.registration_answered(at(0), Some(BrokerEpoch(7)));
        let running = Some(HeartbeatReply {
            is_caught_up: true,
            is_fenced: false,
            should_shut_down: false,
        });
        assert!(life.next_request(at(0), Offset(0)).is_some());
        life.cordon(vec![Uuid([1; 16])]);
        life.heartbeat_answered(at(1), running);
        assert!(life.next_request(at(1), Offset(0)).is_some());
        life.heartbeat_answered(at(2), running);
        assert!(life.next_request(at(2), Offset(0)).is_none());
    }

    #[test]
    fn heartbeats_are_frequent_and_follow_a_new_controller_at_once() {
        let mut life = lifecycle();
        assert!(life.next_request(at(0), Offset(0)).is_some());
        life.registration_answered(at(0), Some(BrokerEpoch(7)));
        life.set_short_interval(at(0), Some(Duration::from_millis(150)));
        assert!(life.next_request(at(0), Offset(9)).is_some());
        let running = HeartbeatReply {
            is_caught_up: true,
            is_fenced: false,
            should_shut_down: false,
        };
        life.heartbeat_answered(at(1), Some(running));
        assert_eq!(life.next_deadline(), Some(at(151)));
        assert!(life.next_request(at(151), Offset(9)).is_some());
        life.controller_changed();
        life.request_failed(at(1600));
        assert!(life.next_request(at(1600), Offset(9)).is_some());
        life.request_failed(at(1601));
        assert_eq!(life.next_deadline(), Some(at(1801)));
    }

    #[test]
    fn a_refused_registration_is_tried_again() {
        let mut life = lifecycle();
        assert!(life.next_request(at(0), Offset(0)).is_some());
        life.registration_answered(at(0), None);
        assert!(life.next_request(at(1999), Offset(0)).is_none());
        assert!(matches!(
            life.next_request(at(2000), Offset(0)),
            Some(BrokerRequest::Register(_))
        ));
    }

    #[test]
    fn new_listeners_are_registered_between_heartbeats_without_failed_directories() {
        let (mut broker, failed, hour) = (lifecycle(), Uuid([7; 16]), Duration::from_secs(3600));
        broker.registration.log_dirs = vec![failed, Uuid([8; 16])];
        let mut now = Mono(0);
        // Answers the next request, and returns the numbers of listeners and directories if it is a registration.
        let mut step = |broker: &mut Lifecycle, epoch| {
            now = now + hour;
            match broker.next_request(now, Offset(0)).unwrap() {
                BrokerRequest::Register(it) => {
                    broker.registration_answered(now, epoch);
                    Some((it.listeners.len(), it.log_dirs.len()))
                }
                BrokerRequest::Heartbeat(_) => {
                    let reply = HeartbeatReply {
                        is_caught_up: true,
                        is_fenced: false,
                        should_shut_down: false,
                    };
                    broker.heartbeat_answered(now, Some(reply));
                    None
                }
            }
        };
        let ok = Some(BrokerEpoch(5));
        assert_eq!(
            [ok; 2].map(|it| step(&mut broker, it)),
            [Some((0, 2)), None]
        );
        broker.directory_failed(Mono(0), failed);
        broker.advertise(vec![Endpoint {
            name: "NEW".to_owned(),
            host: "a".to_owned(),
            port: 1,
            security_protocol: 0,
        }]);
        let steps = [ok, None, ok, ok, ok, ok].map(|it| step(&mut broker, it));
        assert_eq!(steps, [None, Some((1, 1)), None, Some((1, 1)), None, None]);
        assert!(broker.is_running());
    }
}
