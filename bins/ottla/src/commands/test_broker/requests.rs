//! The requests of the test broker's protocol, and their parsing.

use ottla_broker::{Fault, Topic};
use ottla_types::text::Quoted;
use serde_json::{Map, Value};

use super::options::DEFAULT_PARTITIONS;

const COMMANDS: &str = "describe, create_topic, stop_node, kill_node, start_node, leader, move_leader, run_retention, \
    run_compaction, fail_next, drop_response, pending_faults, clear_faults, reset";

#[derive(Debug)]
pub(super) enum Request {
    Describe,
    CreateTopic(Topic),
    StopNode(i32),
    KillNode(i32),
    StartNode(i32),
    Leader(String, i32),
    MoveLeader(String, i32, Option<i32>),
    RunRetention(String),
    RunCompaction(String),
    Inject(Fault),
    PendingFaults,
    ClearFaults,
    Reset,
}

/// The id of a request, if it has one, and the request.
pub(super) fn parse(line: &[u8]) -> (Option<Value>, Result<Request, String>) {
    match serde_json::from_slice(line) {
        Ok(Value::Object(mut fields)) => (fields.remove("id"), Fields(fields).request()),
        Ok(_) => (None, Err("a request must be a JSON object".to_owned())),
        Err(error) => (None, Err(format!("the request is not JSON: {error}"))),
    }
}

/// The fields that have not been read. A null counts as a missing field.
struct Fields(Map<String, Value>);

impl Fields {
    fn request(mut self) -> Result<Request, String> {
        let command = self.text("command")?;
        let request = match command.as_str() {
            "describe" => Request::Describe,
            "create_topic" => Request::CreateTopic(self.topic()?),
            "stop_node" => Request::StopNode(self.number("node")?),
            "kill_node" => Request::KillNode(self.number("node")?),
            "start_node" => Request::StartNode(self.number("node")?),
            "leader" => Request::Leader(self.text("topic")?, self.number("partition")?),
            "move_leader" => Request::MoveLeader(
                self.text("topic")?,
                self.number("partition")?,
                self.optional("node", Self::number)?,
            ),
            "run_retention" => Request::RunRetention(self.text("topic")?),
            "run_compaction" => Request::RunCompaction(self.text("topic")?),
            "fail_next" => {
                let fault = Fault::error(self.text("api")?, self.text("error")?);
                Request::Inject(self.limit(fault)?)
            }
            "drop_response" => {
                let fault = Fault::dropped_response(self.text("api")?);
                Request::Inject(self.limit(fault)?)
            }
            "pending_faults" => Request::PendingFaults,
            "clear_faults" => Request::ClearFaults,
            "reset" => Request::Reset,
            _ => {
                let command = Quoted(&command);
                return Err(format!(
                    "there is no command {command}; the commands are {COMMANDS}"
                ));
            }
        };
        match self.0.keys().next() {
            Some(key) => Err(format!("{command} has no argument {}", Quoted(key))),
            None => Ok(request),
        }
    }

    fn topic(&mut self) -> Result<Topic, String> {
        let name = self.text("name")?;
        let partitions = self.optional("partitions", Self::positive)?;
        let mut topic = Topic::new(name, partitions.unwrap_or(DEFAULT_PARTITIONS));
        if let Some(replicas) = self.optional("replication_factor", Self::positive)? {
            topic = topic.replication_factor(replicas);
        }
        let configs = match self.optional("configs", Self::take)? {
            Some(Value::Object(configs)) => configs,
            Some(_) => return Err("configs must be an object".to_owned()),
            None => Map::new(),
        };
        configs.into_iter().try_fold(topic, |topic, (key, value)| {
            Ok(match value {
                Value::String(text) => topic.set(key, text),
                Value::Number(_) | Value::Bool(_) => topic.set(key, value),
                _ => return Err(format!("{} must be a string or a number", Quoted(&key))),
            })
        })
    }

    fn limit(&mut self, fault: Fault) -> Result<Fault, String> {
        let fault = fault.times(self.optional("count", Self::positive)?.unwrap_or(1));
        Ok(match self.optional("client_id", Self::text)? {
            Some(id) => fault.client_id(id),
            None => fault,
        })
    }

    fn optional<T>(
        &mut self,
        key: &str,
        read: impl FnOnce(&mut Self, &str) -> Result<T, String>,
    ) -> Result<Option<T>, String> {
        if self.0.get(key).is_none_or(Value::is_null) {
            self.0.remove(key);
            return Ok(None);
        }
        read(self, key).map(Some)
    }

    fn take(&mut self, key: &str) -> Result<Value, String> {
        let value = self.0.remove(key).filter(|it| !it.is_null());
        value.ok_or_else(|| format!("the request lacks {key}"))
    }

    fn text(&mut self, key: &str) -> Result<String, String> {
        match self.take(key)? {
            Value::String(text) => Ok(text),
            _ => Err(format!("{key} must be a string")),
        }
    }

    fn number<T: TryFrom<i64>>(&mut self, key: &str) -> Result<T, String> {
        let number = self.take(key)?.as_i64();
        let number = number.ok_or_else(|| format!("{key} must be a whole number"))?;
        T::try_from(number).map_err(|_| format!("{key} cannot be {number}"))
    }

    fn positive<T: TryFrom<i64>>(&mut self, key: &str) -> Result<T, String> {
        match self.0.get(key).and_then(Value::as_i64) {
            Some(..=0) => Err(format!("{key} must be at least 1")),
            _ => self.number(key),
        }
    }
}
