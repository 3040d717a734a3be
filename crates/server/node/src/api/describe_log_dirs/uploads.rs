//! The remote segments of partitions, which the backup asks for in a tagged field. It needs CLUSTER_ACTION.

use ottla_protocol::messages::DescribeLogDirsResponse;
use ottla_tiering::cut::{Field, MAX_QUESTIONS, UPLOADS_TAG, UploadPage, UploadQuestion};
use ottla_types::ErrorCode;
use ottla_wire::UnknownTags;
use tracing::{debug, error};

use crate::{
    admission::TopicKey,
    request::{Call, Reply},
};

/// The most segments that one request examines. Each may need a read from the disk.
const MAX_SEGMENTS: usize = 250;

/// The response, if the request has the field. It describes no directories.
pub(super) fn answer(call: &mut Call<'_>, tags: &UnknownTags<'_>) -> Option<Reply> {
    let questions = tags.get(UPLOADS_TAG)?;
    let mut response = DescribeLogDirsResponse::default();
    match pages(call, questions) {
        Ok(pages) => response.unknown_tags.push(UPLOADS_TAG, &pages),
        Err(code) => response.error_code = code,
    }
    Some(call.respond(response))
}

fn pages(call: &mut Call<'_>, questions: &[u8]) -> Result<Vec<u8>, ErrorCode> {
    let admitted = call.access().broker(questions)?;
    let questions = Vec::<UploadQuestion>::decode(&admitted)
        .inspect_err(|error| debug!("A request for remote segments is invalid: {error}"))
        .map_err(|_| ErrorCode::INVALID_REQUEST)?;
    if questions.len() > MAX_QUESTIONS {
        return Err(ErrorCode::INVALID_REQUEST);
    }
    let (mut pages, mut room) = (Vec::new(), MAX_SEGMENTS);
    for question in questions {
        let topic = admitted.with(TopicKey::Id(question.topic));
        let page = match call.node.partitions().leader(topic, question.partition.0) {
            Ok(it) => call
                .node
                .remote()
                .upload_page(&it, &question, &mut room, call.out),
            Err(error) => Err(error.error_code),
        };
        pages.push(page.unwrap_or_else(|error| UploadPage {
            error,
            ..UploadPage::default()
        }));
        if room == 0 {
            break;
        }
    }
    pages
        .encode()
        .inspect_err(|error| error!("The remote segments cannot be listed for the backup: {error}"))
        .map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR)
}
