//! Requests to all brokers, one of which may have just failed.

use std::{pin::pin, time::Duration};

use futures_util::future::{Either, select};
use ottla_client::{Admin, ClientError};
use tokio::time::sleep;

/// The time between two looks at the list of brokers.
const INTERVAL: Duration = Duration::from_millis(500);

/// Runs `read` for the active brokers, and begins again as soon as one of them is no longer active.
///
/// A failed broker stays on the list until its session ends, and a request to it would be retried long after that.
pub(super) async fn ask_all<T>(
    admin: &Admin,
    read: impl AsyncFn(&[i32]) -> Result<T, ClientError>,
) -> Result<T, ClientError> {
    let mut asked = active(admin).await?;
    loop {
        let remaining = {
            let (answers, departure) = (pin!(read(&asked)), pin!(departure(admin, &asked)));
            match select(answers, departure).await {
                Either::Left((result, _)) => return result,
                Either::Right((remaining, _)) => remaining?,
            }
        };
        asked = remaining;
    }
}

async fn active(admin: &Admin) -> Result<Vec<i32>, ClientError> {
    Ok(admin.brokers().await?.iter().map(|it| it.id).collect())
}

/// Waits until one of `asked` is no longer active, and returns the active brokers.
async fn departure(admin: &Admin, asked: &[i32]) -> Result<Vec<i32>, ClientError> {
    loop {
        sleep(INTERVAL).await;
        let now = active(admin).await?;
        if asked.iter().any(|it| !now.contains(it)) {
            return Ok(now);
        }
    }
}
