//! The diagnosis for the group of a mirror, which has no lag of its own.

use ottla_client::admin::groups::GroupLag;
use ottla_types::text::{Quoted, counted};

use crate::why::{Cause, Diagnosis, Finding};

pub(super) fn explain(lag: &GroupLag) -> Diagnosis {
    let (group, id) = (&lag.group, Quoted(&lag.group.id));
    if group.members.is_empty() {
        let summary = format!("Group {id} has the name of a mirror's group, and no members.");
        let text = "The mirror is stopped, or cannot reach this cluster. It copies nothing, and its lag is unknown. \
                    Start ottla mirror-maker, or read its log.";
        return Diagnosis::new(
            summary,
            vec![Finding::new(Cause::NoMembers, text.to_owned())],
        );
    }
    let summary = format!(
        "Group {id} belongs to a mirror that copies to this cluster. It is {}, with {}.",
        group.state,
        counted(group.members.len(), "member")
    );
    let advice = match &*group.protocol_type {
        "connect" => "See the metrics of MirrorMaker 2.",
        _ => "See the console's Mirrors page, or the metric ottla_mirror_flow_lag.",
    };
    let text = format!(
        "The group only shares the work among the mirror's processes. It commits no offsets, so it does not show \
         whether the mirror is behind. {advice}"
    );
    let mut finding = Finding::new(Cause::Mirror, text);
    if let Some(slot) = lag.partitions.keys().next() {
        finding = finding.step(
            "Read the mirror's latest report of its lag",
            "search {connection} --partitions 0 --text OttlaMirrorReport --isolation-level read_uncommitted \
             --newest-first --max-messages 1 -- {}",
            &[&slot.topic],
        );
    }
    Diagnosis::new(summary, vec![finding])
}
