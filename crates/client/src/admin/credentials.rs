//! SCRAM credentials. The client salts a password itself, so the password never reaches the cluster.
//!
//! ```no_run
//! # async fn example(admin: ottla_client::Admin) -> Result<(), ottla_client::ClientError> {
//! use ottla_client::admin::credentials::{ScramChange, ScramMechanism};
//!
//! let change = ScramChange::set(ScramMechanism::Sha512, 8192, "a long password");
//! admin.alter_scram_credentials("alice", &[change]).await?;
//! for user in admin.describe_scram_credentials(&[]).await? {
//!     println!("{}: {:?}", user.name, user.credentials?);
//! }
//! # Ok(())
//! # }
//! ```

use ottla_protocol::messages::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse,
    DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
    alter_user_scram_credentials_request::{ScramCredentialDeletion, ScramCredentialUpsertion},
    describe_user_scram_credentials_request::UserName,
    describe_user_scram_credentials_response::DescribeUserScramCredentialsResult,
};
pub use ottla_security::sasl::scram::Hash as ScramMechanism;
use ottla_security::{Secret, sasl::scram};

use super::Admin;
use crate::{ClientError, ErrorCode};

/// A change to one credential of a user.
#[derive(Clone, Debug)]
pub struct ScramChange {
    mechanism: ScramMechanism,
    /// The iteration count and the password; `None` deletes the credential.
    new: Option<(i32, Secret)>,
}

impl ScramChange {
    /// Creates or replaces the credential. Brokers accept 4,096 to 16,384 iterations.
    pub fn set(mechanism: ScramMechanism, iterations: i32, password: impl Into<String>) -> Self {
        let new = Some((iterations, Secret::new(password)));
        Self { mechanism, new }
    }

    /// Deletes the credential.
    #[must_use]
    pub const fn delete(mechanism: ScramMechanism) -> Self {
        Self {
            mechanism,
            new: None,
        }
    }
}

/// A user who has SCRAM credentials.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ScramUser {
    /// The name, without `User:`.
    pub name: String,
    /// The mechanism and the iteration count of each credential.
    pub credentials: Result<Vec<(ScramMechanism, i32)>, ClientError>,
}

impl Admin {
    /// The credentials of `users`, or of all users if the list is empty. Users without any are left out.
    ///
    /// # Errors
    /// The errors of [`Admin::brokers`].
    pub async fn describe_scram_credentials(
        &self,
        users: &[String],
    ) -> Result<Vec<ScramUser>, ClientError> {
        let names = users.iter().map(|name| UserName {
            name: name.clone().into(),
            ..UserName::default()
        });
        let request = DescribeUserScramCredentialsRequest {
            users: (!users.is_empty()).then(|| names.collect()),
            ..DescribeUserScramCredentialsRequest::default()
        };
        self.call_node(None, "describeUserScramCredentials", request, |reply| {
            let response = reply.decode(DescribeUserScramCredentialsResponse::decode)?;
            ClientError::check(response.error_code, response.error_message.as_deref())?;
            let results = response.results.iter();
            let found = results.filter(|it| it.error_code != ErrorCode::RESOURCE_NOT_FOUND);
            Ok(found.map(user).collect())
        })
        .await
    }

    /// Changes the credentials of `user`. Kafka accepts one change per user in a request.
    ///
    /// # Errors
    /// [`ClientError::Api`] if a change is refused, in which case none is made; otherwise as
    /// [`Admin::brokers`].
    pub async fn alter_scram_credentials(
        &self,
        user: &str,
        changes: &[ScramChange],
    ) -> Result<(), ClientError> {
        let mut request = AlterUserScramCredentialsRequest::default();
        for ScramChange { mechanism, new } in changes {
            let name = user.to_owned().into();
            let Some((iterations, password)) = new else {
                request.deletions.push(ScramCredentialDeletion {
                    name,
                    mechanism: mechanism.code(),
                    ..ScramCredentialDeletion::default()
                });
                continue;
            };
            // Brokers refuse such a count, and salting with it could take hours.
            if iterations > scram::ITERATIONS.end() {
                let code = ErrorCode::UNACCEPTABLE_CREDENTIAL;
                return Err(ClientError::api_with(code, Some("Too many iterations")));
            }
            let salt = scram::random_salt().map_err(|error| {
                ClientError::Argument(format!("Cannot create a salt: {error}").into())
            })?;
            let salted =
                mechanism.salted_password(password.expose().as_bytes(), &salt, *iterations);
            request.upsertions.push(ScramCredentialUpsertion {
                name,
                mechanism: mechanism.code(),
                iterations: *iterations,
                salt: salt.into(),
                salted_password: salted.into(),
                ..ScramCredentialUpsertion::default()
            });
        }
        self.call_node(None, "alterUserScramCredentials", request, |reply| {
            let response = reply.decode(AlterUserScramCredentialsResponse::decode)?;
            let mut results = response.results.iter();
            results
                .try_for_each(|it| ClientError::check(it.error_code, it.error_message.as_deref()))
        })
        .await
    }
}

fn user(result: &DescribeUserScramCredentialsResult<'_>) -> ScramUser {
    let credentials = result.credential_infos.iter().map(|info| {
        let unknown = ClientError::api(ErrorCode::UNSUPPORTED_SASL_MECHANISM);
        Ok((
            ScramMechanism::of_code(info.mechanism).ok_or(unknown)?,
            info.iterations,
        ))
    });
    let checked = ClientError::check(result.error_code, result.error_message.as_deref());
    ScramUser {
        name: result.user.to_string(),
        credentials: checked.and_then(|()| credentials.collect()),
    }
}
