//! The state of the automatic mode, its record in the cluster, and the work that follows from it. No I/O.
//!
//! The record has the form of the journal of a run. Times are in ms since the Unix epoch, and
//! in texts `%`, `,` and `:` are percent-encoded.
//!
//! ```text
//! version:1
//! owner:NODE:BROKER_EPOCH
//! activity:MODE:IS_MOVING:TEXT
//! last:TIME:TEXT
//! skewed:TIME
//! broker:ID:new|empty|member|gone:TIME
//! holder:ID
//! rate:BROKER:SIDE:BYTES_PER_SECOND
//! ```

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_types::{Saturate, extensions::subscriptions, text::duration};

use super::{Mode, View};
use crate::{
    balance::{
        BalanceError,
        journal::{Owner, parse},
    },
    text::{capitalized, named},
};

/// Name of the subscription.
pub(super) const NAME: &str = subscriptions::AUTOMATIC_BALANCE;

const VERSION: &str = "version:1";

/// The most characters of a text that are stored.
const MAX_TEXT: usize = 600;

/// The time after its own start in which a broker starts no repair, unless the repair delay is shorter. After an outage
/// of the whole cluster, the other brokers may be about to return too.
const START_GRACE: Duration = Duration::from_mins(5);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct State {
    pub(super) owner: Owner,
    pub(super) mode: Mode,
    pub(super) is_moving: bool,
    pub(super) activity: String,
    pub(super) last_run: Option<(i64, String)>,
    /// The first of an unbroken series of checks that found skew.
    pub(super) skewed_since: Option<i64>,
    pub(super) brokers: BTreeMap<i32, Standing>,
    /// The brokers that had replicas at the last look, unless an automatic run has been under way since.
    pub(super) holders: BTreeSet<i32>,
    /// The rates that could not be removed because their broker was down, by broker and side.
    pub(super) rates_left: BTreeMap<(i32, usize), u64>,
}

/// The history of a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Standing {
    /// It joined at this time, and there has been no balance since.
    New(i64),
    /// The balance after its arrival had nothing for it.
    Empty,
    /// It has had replicas. If it has none now, an operator has drained it.
    Member,
    /// It has replicas, and has not been running since this time.
    Gone(i64),
}

/// The work that is due.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Due {
    /// None, for this reason.
    Wait(String),
    Repair(Vec<i32>),
    Fill(Vec<i32>),
    /// No broker has joined or failed, so only skew could be a reason to act.
    CheckSkew,
}

pub(super) fn has_passed(since: i64, now: i64, delay: Duration) -> bool {
    let delay_ms: i64 = delay.as_millis().saturate();
    now.saturating_sub(since) >= delay_ms
}

impl State {
    pub(super) const fn new(owner: Owner) -> Self {
        Self {
            owner,
            mode: Mode::Off,
            is_moving: false,
            activity: String::new(),
            last_run: None,
            skewed_since: None,
            brokers: BTreeMap::new(),
            holders: BTreeSet::new(),
            rates_left: BTreeMap::new(),
        }
    }

    /// Notes the brokers that have joined, failed or returned. `holders` are those with replicas.
    pub(super) fn observe(&mut self, view: &View, holders: &BTreeSet<i32>, now: i64) {
        // The former owner's clock may have been ahead.
        self.adjust_times(|time| time.min(now));
        let is_first = self.brokers.is_empty();
        let is_overdue =
            |since| (view.settings.repair_delay).is_some_and(|it| has_passed(since, now, it));
        let standing = |id: &i32| {
            let former = self.brokers.get(id).copied();
            let standing = match (view.is_running(*id), holders.contains(id), former) {
                // An operator has emptied it.
                (_, false, _) if self.holders.contains(id) => Standing::Member,
                (false, true, Some(Standing::Gone(since))) => Standing::Gone(since),
                (false, true, _) => Standing::Gone(now),
                // A drained broker stays drained through a restart. One that was repaired away returns as a new one.
                (false, false, _) => former.filter(|it| *it == Standing::Member)?,
                (true, true, None) if is_first => Standing::Member,
                (true, true, Some(Standing::Empty)) => Standing::Member,
                (true, true, Some(Standing::Gone(since))) if !is_overdue(since) => Standing::Member,
                (true, _, None | Some(Standing::Gone(_))) => Standing::New(now),
                (true, _, Some(standing)) => standing,
            };
            Some((*id, standing))
        };
        let ids = view.brokers.keys().chain(holders);
        self.brokers = ids.filter_map(standing).collect();
        self.holders.clone_from(holders);
        if view.settings.join_delay.is_none() {
            self.settle_new_brokers();
        }
        (self.rates_left).retain(|key, _| view.brokers.contains_key(&key.0));
    }

    /// Replaces each time at which a delay began.
    pub(super) fn adjust_times(&mut self, adjusted: impl Fn(i64) -> i64) {
        self.skewed_since = self.skewed_since.map(&adjusted);
        for standing in self.brokers.values_mut() {
            if let Standing::New(since) | Standing::Gone(since) = standing {
                *since = adjusted(*since);
            }
        }
    }

    /// Forgets the empty brokers among those that a drain has `closed`. Each joins as a new one when it is reopened.
    pub(super) fn forget(&mut self, closed: &[i32]) {
        self.brokers
            .retain(|id, _| !closed.contains(id) || self.holders.contains(id));
    }

    /// Notes that the new brokers need no further balance. Those with replicas become members at the next look.
    pub(super) fn settle_new_brokers(&mut self) {
        for standing in self.brokers.values_mut() {
            if matches!(standing, Standing::New(_)) {
                *standing = Standing::Empty;
            }
        }
    }

    /// The running brokers that an operator has emptied. They get no replicas.
    pub(super) fn drained(&self, view: &View, holders: &BTreeSet<i32>) -> Vec<i32> {
        let members = self.brokers.iter().filter(|it| *it.1 == Standing::Member);
        let ids = members.map(|it| *it.0);
        ids.filter(|id| view.is_running(*id) && !holders.contains(id))
            .collect()
    }

    /// The work that is due at `now`, for a broker that has been running for `uptime`.
    pub(super) fn due(&self, view: &View, now: i64, uptime: Duration) -> Due {
        let select = |since: fn(Standing) -> Option<i64>| {
            let all = self.brokers.iter();
            let (ids, times): (Vec<_>, Vec<_>) =
                all.filter_map(|(id, it)| Some((*id, since(*it)?))).unzip();
            Some((times.into_iter().max()?, ids))
        };
        let time = |delay: Duration| duration(delay);
        if let Some((since, gone)) = select(|it| {
            if let Standing::Gone(at) = it {
                Some(at)
            } else {
                None
            }
        }) {
            let down = format!("Waiting for {}", named("broker", &gone));
            let running = view.brokers.values().flatten().count();
            return match view.settings.repair_delay {
                None => Due::Wait(format!("{down}. Repairs are turned off.")),
                Some(_) if gone.len() >= running => Due::Wait(format!(
                    "{down}. With half of the brokers down, no repair starts by itself."
                )),
                Some(delay)
                    if has_passed(since, now, delay) && uptime >= delay.min(START_GRACE) =>
                {
                    Due::Repair(gone)
                }
                Some(delay) => Due::Wait(format!(
                    "{down}. Replicas are restored on other brokers after an absence of {}.",
                    time(delay)
                )),
            };
        }
        let new = select(|it| {
            if let Standing::New(at) = it {
                Some(at)
            } else {
                None
            }
        });
        match new.zip(view.settings.join_delay) {
            Some(((since, new), delay)) if has_passed(since, now, delay) => Due::Fill(new),
            Some(((_, new), delay)) => Due::Wait(format!(
                "{} joined. A balance starts {} after that.",
                capitalized(&named("broker", &new)),
                time(delay)
            )),
            None => Due::CheckSkew,
        }
    }

    pub(super) fn encode(&self) -> String {
        let (mode, activity) = (self.mode.name(), escape(&self.activity));
        let mut entries = vec![
            VERSION.to_owned(),
            format!("owner:{}:{}", self.owner.node, self.owner.epoch),
            format!("activity:{mode}:{}:{activity}", self.is_moving),
        ];
        let last = self.last_run.as_ref();
        entries.extend(last.map(|(time, text)| format!("last:{time}:{}", escape(text))));
        entries.extend(self.skewed_since.map(|time| format!("skewed:{time}")));
        for (id, standing) in &self.brokers {
            entries.push(match standing {
                Standing::New(time) => format!("broker:{id}:new:{time}"),
                Standing::Empty => format!("broker:{id}:empty"),
                Standing::Member => format!("broker:{id}:member"),
                Standing::Gone(time) => format!("broker:{id}:gone:{time}"),
            });
        }
        entries.extend(self.holders.iter().map(|id| format!("holder:{id}")));
        for ((broker, side), rate) in &self.rates_left {
            entries.push(format!("rate:{broker}:{side}:{rate}"));
        }
        entries.join(",")
    }

    pub(super) fn decode(text: &str) -> Result<Self, BalanceError> {
        let unreadable = |entry: &str| BalanceError::UnreadableState(entry.to_owned());
        let mut entries = text.split(',');
        if let Some(other) = entries.next().filter(|it| *it != VERSION) {
            return Err(unreadable(other));
        }
        let mut state = Self::new(Owner {
            node: -1,
            epoch: -1,
        });
        for entry in entries {
            state.add_entry(entry).ok_or_else(|| unreadable(entry))?;
        }
        Ok(state)
    }

    fn add_entry(&mut self, entry: &str) -> Option<()> {
        match entry.split(':').collect::<Vec<_>>()[..] {
            ["owner", node, epoch] => {
                let (node, epoch) = (parse(node)?, parse(epoch)?);
                self.owner = Owner { node, epoch };
            }
            ["activity", mode, is_moving, text] => {
                (self.mode, self.is_moving) = (Mode::named(mode)?, parse(is_moving)?);
                self.activity = unescape(text);
            }
            ["last", time, text] => self.last_run = Some((parse(time)?, unescape(text))),
            ["skewed", time] => self.skewed_since = Some(parse(time)?),
            ["broker", id, ref standing @ ..] => {
                let standing = match standing {
                    ["new", time] => Standing::New(parse(time)?),
                    ["empty"] => Standing::Empty,
                    ["member"] => Standing::Member,
                    ["gone", time] => Standing::Gone(parse(time)?),
                    _ => return None,
                };
                self.brokers.insert(parse(id)?, standing);
            }
            ["holder", id] => self.holders.extend([parse::<i32>(id)?]),
            ["rate", broker, side @ ("0" | "1"), rate] => {
                (self.rates_left).insert((parse(broker)?, parse(side)?), parse(rate)?);
            }
            _ => return None,
        }
        Some(())
    }
}

/// `text` within the limit, and without what a setting would not keep.
pub(super) fn storable(text: &str) -> String {
    let printable = |it: char| if it.is_control() { ' ' } else { it };
    let text: String = text.chars().take(MAX_TEXT).map(printable).collect();
    text.trim().to_owned()
}

fn escape(text: &str) -> String {
    let text = storable(text).replace('%', "%25");
    text.replace(',', "%2C").replace(':', "%3A")
}

fn unescape(text: &str) -> String {
    let text = text.replace("%3A", ":").replace("%2C", ",");
    text.replace("%25", "%")
}
