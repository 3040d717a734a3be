//! Tests of a [`Quorum`] that is driven through its public API, as by an embedding program.

mod deposed;
mod forwarding;
mod probes;

use std::{path::Path, sync::Arc};

use ottla_config::BrokerConfig;
use ottla_interbroker::LinkOrder;
use ottla_node::open_storage;
use ottla_quorum::{
    MetadataCommand, MetadataReply, MetadataRequest, Quorum, QuorumOutput, QuorumStart,
};
use ottla_storage::fs::{FileSystem, MemoryFileSystem};
use ottla_types::{Mono, Now, RequestToken, WallMs};

use crate::config;

/// The cluster id of a [`TestNode`](crate::TestNode).
const CLUSTER: &str = "4L6g3nShT-eMCtK--X86sw";
const TOKEN: RequestToken = RequestToken(1);

/// A quorum member without a node. The test plays the network.
struct Member {
    quorum: Quorum,
    fs: Arc<dyn FileSystem>,
    now: Now,
    orders: Vec<LinkOrder>,
    /// The last reply to a command.
    reply: Option<MetadataReply>,
}

impl Member {
    fn open(config: BrokerConfig) -> Self {
        let fs: Arc<dyn FileSystem> = Arc::new(MemoryFileSystem::new());
        let now = Now {
            mono: Mono(0),
            wall: WallMs(1_700_000_000_000),
        };
        let opened = open_storage(&fs, &config, Some(CLUSTER), now.wall, 1).unwrap();
        let start = QuorumStart {
            fs: Arc::clone(&fs),
            directory: Path::new(&config.metadata_log.dir).to_owned(),
            directory_id: opened.metadata_id,
            config,
            cluster_id: CLUSTER.to_owned(),
            bootstrap: opened.bootstrap,
            broker: None,
            controller: None,
            seed: [1; 32],
        };
        Self {
            quorum: Quorum::open(start, now).unwrap(),
            fs,
            now,
            orders: Vec::new(),
            reply: None,
        }
    }

    /// The active controller of a quorum of one.
    fn leader(settings: &[(&str, &str)]) -> Self {
        let mut member = Self::open(config(settings));
        member.turn();
        while member.quorum.leads().is_none() {
            member.now.mono = member.quorum.next_deadline().unwrap();
            member.turn();
        }
        member
    }

    fn submit(&mut self, command: MetadataCommand, may_forward: bool) {
        let request = MetadataRequest {
            token: Some(TOKEN),
            command,
            may_forward,
        };
        self.quorum.submit(self.now, request).unwrap();
    }

    fn turn(&mut self) {
        for output in self.quorum.turn(self.now).unwrap() {
            match output {
                QuorumOutput::Link(order) => self.orders.push(order),
                QuorumOutput::Replied(Some(TOKEN), reply) => self.reply = Some(reply),
                _ => {}
            }
        }
    }

    /// Submits a command that needs no other node.
    fn decide(&mut self, command: MetadataCommand) -> Option<MetadataReply> {
        self.submit(command, false);
        self.turn();
        self.reply.take()
    }
}
