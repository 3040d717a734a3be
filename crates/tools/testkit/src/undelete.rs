//! The requests with which tools list, undelete and purge deleted topics.

use ottla_protocol::{
    broker::deleted_topics::{
        Action, Change, KeptCopy, KeptTopic, Message, Outcome, Question, Report, Undelete,
    },
    messages::{
        DeleteTopicsRequest, DeleteTopicsResponse, DescribeLogDirsRequest, DescribeLogDirsResponse,
    },
};
use ottla_types::TopicId;

use crate::{Response, TestNode};

/// A version of both requests that has tagged fields.
pub const VERSION: i16 = 4;

/// Asks for the copies of a topic, or for all topics if `topic` is zero.
#[must_use]
pub fn question(topic: TopicId) -> DescribeLogDirsRequest<'static> {
    let unknown_tags = Question {
        topic,
        ..Question::default()
    }
    .to_tags();
    DescribeLogDirsRequest {
        unknown_tags,
        ..Default::default()
    }
}

/// The topics in the response to [`question`].
///
/// # Panics
/// When it has no report.
#[must_use]
pub fn topics(response: &Response) -> Vec<KeptTopic> {
    let tags = response.read(DescribeLogDirsResponse::decode).unknown_tags;
    Report::find(&tags)
        .expect("a report")
        .expect("a valid report")
        .topics
}

/// Asks the controller for a change.
#[must_use]
pub fn change(topic: TopicId, action: Action) -> DeleteTopicsRequest<'static> {
    let unknown_tags = Change { topic, action }.to_tags();
    DeleteTopicsRequest {
        unknown_tags,
        ..Default::default()
    }
}

/// The outcome in the response to [`change`].
///
/// # Panics
/// When it has none.
#[must_use]
pub fn outcome(response: &Response) -> Outcome {
    let tags = response.read(DeleteTopicsResponse::decode).unknown_tags;
    Outcome::find(&tags)
        .expect("an outcome")
        .expect("a valid outcome")
}

/// An undelete that accepts no loss.
#[must_use]
pub fn lossless(name: &str, copies: Vec<KeptCopy>) -> Action {
    Action::Undelete(Undelete {
        name: name.to_owned(),
        copies,
        ..Undelete::default()
    })
}

impl TestNode {
    /// This node's copies of a deleted topic.
    pub fn kept_copies(&mut self, topic: TopicId) -> Vec<KeptCopy> {
        let topics = topics(&self.ask(VERSION, &question(topic)));
        topics.into_iter().flat_map(|it| it.copies).collect()
    }

    /// Changes a deleted topic.
    pub fn change_deleted(&mut self, topic: TopicId, action: Action) -> Outcome {
        outcome(&self.ask(VERSION, &change(topic, action)))
    }

    /// Undeletes a topic from this node's copies, and opens it.
    ///
    /// # Panics
    /// When that is refused.
    pub fn undelete(&mut self, topic: TopicId, name: &str) {
        for action in [lossless(name, self.kept_copies(topic)), Action::Open] {
            let outcome = self.change_deleted(topic, action);
            assert!(outcome.error.is_none(), "{outcome:?}");
        }
    }
}
