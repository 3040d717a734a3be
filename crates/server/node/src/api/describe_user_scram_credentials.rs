//! DescribeUserScramCredentials (key 50), version 0: the SCRAM mechanisms and iteration counts of users,
//! without their keys.
//!
//! KIPs: 554. Results are in the order of the request; in Apache Kafka their order is undefined.

use std::{borrow::Cow, collections::BTreeMap};

use ottla_metadata::state::ScramCredentials;
use ottla_protocol::messages::{
    DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
    describe_user_scram_credentials_response::{
        CredentialInfo, DescribeUserScramCredentialsResult,
    },
};
use ottla_types::ErrorCode;

use crate::{
    admission::Admitted,
    request::{CLUSTER_REFUSED, Call, Reply},
};

/// Credentials by user.
type Known<'i> = BTreeMap<&'i str, Vec<CredentialInfo<'static>>>;

pub(crate) fn handle(
    call: &mut Call<'_>,
    request: Admitted<DescribeUserScramCredentialsRequest<'_>>,
) -> Reply {
    call.respond(answer(call.node.image().scram(), &request))
}

pub(crate) fn refuse(call: &Call<'_>, request: &DescribeUserScramCredentialsRequest<'_>) -> Reply {
    let error_code = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    let refusal = || Err((error_code, CLUSTER_REFUSED.to_owned()));
    let users = request.users.iter().flatten();
    call.respond(DescribeUserScramCredentialsResponse {
        error_code,
        error_message: Some(Cow::Borrowed(CLUSTER_REFUSED)),
        results: users.map(|user| result(&user.name, refusal())).collect(),
        ..DescribeUserScramCredentialsResponse::default()
    })
}

fn answer(
    credentials: &ScramCredentials,
    request: &DescribeUserScramCredentialsRequest<'_>,
) -> DescribeUserScramCredentialsResponse<'static> {
    let mut known = known(credentials);
    let asked = request.users.as_ref().filter(|users| !users.is_empty());
    let results = match asked {
        None => known
            .into_iter()
            .map(|(user, infos)| result(user, Ok(infos)))
            .collect(),
        Some(users) => {
            let mut times = BTreeMap::<&str, usize>::new();
            for user in users {
                *times.entry(&user.name).or_default() += 1;
            }
            let mut results = Vec::with_capacity(times.len());
            for user in users {
                // A user who is named several times gets one result.
                if let Some(times) = times.remove(&*user.name) {
                    let infos = known.remove(&*user.name);
                    results.push(result(&user.name, judge(&user.name, times, infos)));
                }
            }
            results
        }
    };
    DescribeUserScramCredentialsResponse {
        // Empty instead of null, as in Apache Kafka.
        error_message: Some(Cow::Borrowed("")),
        results,
        ..DescribeUserScramCredentialsResponse::default()
    }
}

fn known(credentials: &ScramCredentials) -> Known<'_> {
    let mut known = Known::new();
    for (mechanism, user, credential) in credentials.iter() {
        known.entry(user).or_default().push(CredentialInfo {
            mechanism,
            iterations: credential.iterations,
            ..CredentialInfo::default()
        });
    }
    known
}

fn judge(
    user: &str,
    times: usize,
    infos: Option<Vec<CredentialInfo<'static>>>,
) -> Result<Vec<CredentialInfo<'static>>, (ErrorCode, String)> {
    if times > 1 {
        return Err((
            ErrorCode::DUPLICATE_RESOURCE,
            format!(
                "Cannot describe SCRAM credentials for the same user twice in a single request: {user}"
            ),
        ));
    }
    infos.ok_or_else(|| {
        (
            ErrorCode::RESOURCE_NOT_FOUND,
            format!("Attempt to describe a user credential that does not exist: {user}"),
        )
    })
}

fn result(
    user: &str,
    outcome: Result<Vec<CredentialInfo<'static>>, (ErrorCode, String)>,
) -> DescribeUserScramCredentialsResult<'static> {
    let (error_code, error_message, credential_infos) = match outcome {
        Ok(infos) => (ErrorCode::NONE, String::new(), infos),
        Err((code, message)) => (code, message, Vec::new()),
    };
    DescribeUserScramCredentialsResult {
        user: Cow::Owned(user.to_owned()),
        error_code,
        error_message: Some(Cow::Owned(error_message)),
        credential_infos,
        ..DescribeUserScramCredentialsResult::default()
    }
}

#[cfg(test)]
mod tests {
    use ottla_metadata::{Image, Position};
    use ottla_protocol::{
        messages::describe_user_scram_credentials_request::UserName,
        metadata::{MetadataRecord, UserScramCredentialRecord},
    };

    use super::*;

    /// A user, the error, and mechanisms with their iterations.
    type Told = (String, ErrorCode, Vec<(i8, i32)>);

    fn told(users: Option<&[&'static str]>) -> Vec<Told> {
        let mut image = Image::default();
        for (name, mechanism, iterations) in [("al", 1, 4096), ("bo", 2, 8192), ("al", 2, 5000)] {
            let record = MetadataRecord::UserScramCredentialRecord(UserScramCredentialRecord {
                name: name.into(),
                mechanism,
                iterations,
                ..UserScramCredentialRecord::default()
            });
            image.apply(Position::NONE, &record).unwrap();
        }
        let named = |name: &&'static str| UserName {
            name: (*name).into(),
            ..UserName::default()
        };
        let request = DescribeUserScramCredentialsRequest {
            users: users.map(|users| users.iter().map(named).collect()),
            ..DescribeUserScramCredentialsRequest::default()
        };
        let results = answer(image.scram(), &request).results.into_iter();
        let told = results.map(|result| {
            let infos = result.credential_infos.iter();
            let infos = infos.map(|info| (info.mechanism, info.iterations));
            (result.user.to_string(), result.error_code, infos.collect())
        });
        told.collect()
    }

    #[test]
    fn users_are_told_with_their_mechanisms_and_never_twice() {
        let al = ("al".to_owned(), ErrorCode::NONE, vec![(1, 4096), (2, 5000)]);
        let bo = ("bo".to_owned(), ErrorCode::NONE, vec![(2, 8192)]);
        let none = |name: &str, code| (name.to_owned(), code, vec![]);
        assert_eq!(told(None), [al.clone(), bo.clone()]);
        assert_eq!(told(Some(&[])), [al.clone(), bo.clone()]);
        let unknown = none("no", ErrorCode::RESOURCE_NOT_FOUND);
        assert_eq!(told(Some(&["bo", "no", "al"])), [bo.clone(), unknown, al]);
        let twice = none("al", ErrorCode::DUPLICATE_RESOURCE);
        assert_eq!(told(Some(&["al", "bo", "al"])), [twice, bo]);
    }
}
