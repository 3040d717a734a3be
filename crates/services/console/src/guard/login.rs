//! The login page, and the cookie of a session.

use std::sync::{Arc, OnceLock};

use askama::Template;
use axum::{
    extract::Request,
    http::{Method, StatusCode, header, uri::PathAndQuery},
    response::{IntoResponse, Redirect, Response},
};
use ottla_client::sasl::Mechanism;
use ottla_http::{Peer, withdrawal::Withdrawal};
use ottla_types::text::Quoted;
use tokio::time::Instant;

use super::{
    attempts::Attempts,
    credentials::Credentials,
    origin,
    sessions::{Login, Sessions},
    token,
};
use crate::{
    error::{Error, Result},
    form::Fields,
    session::{logged_user, random_token},
    settings::Settings,
    ui::render,
    urls,
};

/// The largest login form. Tokens with many claims have several KiB.
const MAX_FORM_BYTES: usize = 64 << 10;

/// The entrance of a console that requires a login.
#[derive(Default)]
pub(super) struct Door {
    sessions: Arc<Sessions>,
    attempts: Attempts,
    /// The CSRF token of the login form.
    csrf: OnceLock<String>,
}

#[derive(Template)]
#[template(path = "login.html")]
struct LoginPage<'a> {
    csrf: &'a str,
    password_mechanisms: Vec<Mechanism>,
    accepts_tokens: bool,
    form: &'a Fields,
    error: Option<Error>,
}

impl Door {
    /// The session whose cookie the request has.
    pub(super) fn find(&self, request: &Request) -> Option<Arc<Login>> {
        let name = cookie_name(request).ok()?;
        let headers = request.headers().get_all(header::COOKIE).iter();
        // Another program on this host may have set a cookie that is not ASCII.
        let cookies = headers.flat_map(|it| it.as_bytes().split(|byte| *byte == b';'));
        let cookies = cookies.filter_map(|it| str::from_utf8(it).ok()?.trim().split_once('='));
        let mut tokens = cookies.filter(|(it, _)| *it == name);
        tokens.find_map(|(_, token)| self.sessions.find(token, Instant::now()))
    }

    /// Serves `/login`.
    pub(super) async fn log_in(&self, settings: &Settings, request: Request) -> Result<Response> {
        if request.method() != Method::POST {
            let query = Fields::decode(request.uri().query().unwrap_or_default().as_bytes());
            return self.page(settings, &query, None);
        }
        let cookie = Cookie::of(settings, &request)?;
        let address = request.extensions().get::<Peer>().map(|it| it.address.ip());
        let previous = self.find(&request);
        let form = match token::check(request, self.csrf()?, MAX_FORM_BYTES).await {
            Ok(request) => Fields::decode(request.body()),
            Err(error) => return self.page(settings, &Fields::default(), Some(error)),
        };
        let attempt = async {
            let mechanisms = settings.mechanisms.as_deref().unwrap_or_default();
            let mut credentials = Credentials::read(&settings.connector, mechanisms, &form)?;
            let user = credentials.display_name();
            if !self.attempts.begin(address, &user, Instant::now()) {
                let message = "Too many logins have failed. Wait for a minute.";
                return Err(Error::new(StatusCode::TOO_MANY_REQUESTS, message));
            }
            let verified = credentials.verify().await;
            let from = address
                .map(|it| format!(" address={it}"))
                .unwrap_or_default();
            let connection = verified.inspect_err(|error| {
                let user = Quoted(&user);
                // The name comes last, since it can imitate other fields.
                tracing::warn!("Console: a login failed: {error}{from} user={user}");
            })?;
            credentials.name_token_user(&form, &settings.token_user_claim);
            let principal = logged_user(Some(&credentials.display_name()));
            tracing::info!("Console: logged in user={principal}{from}");
            self.attempts.succeed(address, &user);
            previous.inspect(|it| it.session.end());
            let withdrawal = Withdrawal::watch(credentials.connector.clone(), connection);
            self.sessions
                .begin(credentials, withdrawal, settings.certificates.clone())
        };
        match attempt.await {
            Ok(login) => Ok(cookie.redirect(&login.token, local_url(form.text("next")))),
            Err(error) => self.page(settings, &form, Some(error)),
        }
    }

    fn csrf(&self) -> Result<&str> {
        let fresh = random_token()?;
        Ok(self.csrf.get_or_init(|| fresh))
    }

    fn page(&self, settings: &Settings, form: &Fields, error: Option<Error>) -> Result<Response> {
        let mechanisms = settings.mechanisms.iter().flatten().copied();
        let (tokens, password_mechanisms): (Vec<_>, _) =
            mechanisms.partition(|it| *it == Mechanism::OAuthBearer);
        let status = error.as_ref().map_or(StatusCode::OK, |it| it.status);
        let page = render(&LoginPage {
            csrf: self.csrf()?,
            password_mechanisms,
            accepts_tokens: !tokens.is_empty(),
            form,
            error,
        })?;
        Ok((status, page).into_response())
    }
}

/// Serves `POST /logout`.
pub(super) async fn log_out(
    settings: &Settings,
    login: &Login,
    request: Request,
) -> Result<Response> {
    let cookie = Cookie::of(settings, &request)?;
    token::check(request, &login.session.csrf, MAX_FORM_BYTES).await?;
    login.session.end();
    Ok(cookie.redirect("", "/login"))
}

/// The URL of the login page that leads back to `request`, if that can be repeated.
pub(super) fn url_for(request: &Request) -> String {
    let target = request.uri().path_and_query().map(PathAndQuery::as_str);
    let target = target.filter(|it| request.method() == Method::GET && *it != "/");
    urls::with_query("/login", target.map(|it| ("next", it)))
}

/// `url` if a browser takes it as a path on this site, or else `/`.
fn local_url(url: &str) -> &str {
    let is_plain = url.bytes().all(|it| it.is_ascii_graphic() && it != b'\\');
    if is_plain && url.starts_with('/') && !url.starts_with("//") {
        url
    } else {
        "/"
    }
}

/// Browsers share cookies among the ports of a host, so the name has the port.
fn cookie_name(request: &Request) -> Result<String> {
    let port = origin::authority(request)?.port_u16();
    Ok(port.map_or_else(
        || "ottla-session".to_owned(),
        |it| format!("ottla-session-{it}"),
    ))
}

struct Cookie {
    name: String,
    is_secure: bool,
}

impl Cookie {
    fn of(settings: &Settings, request: &Request) -> Result<Self> {
        let is_behind_proxy =
            origin::text(request, header::ORIGIN).is_some_and(|it| it.starts_with("https:"));
        Ok(Self {
            name: cookie_name(request)?,
            is_secure: is_behind_proxy || origin::is_https(settings, request),
        })
    }

    /// A redirect that sets the cookie, or removes it if `token` is empty.
    fn redirect(&self, token: &str, url: &str) -> Response {
        // With `Strict`, a link that was shared in a chat would lead to the login page.
        let mut cookie = format!("{}={token}; Path=/; HttpOnly; SameSite=Lax", self.name);
        if self.is_secure {
            cookie.push_str("; Secure");
        }
        if token.is_empty() {
            cookie.push_str("; Max-Age=0");
        }
        ([(header::SET_COOKIE, cookie)], Redirect::to(url)).into_response()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_leads_only_to_this_site() {
        assert_eq!(local_url("/topics?q=a%2F"), "/topics?q=a%2F");
        for url in [
            "",
            "https://a.example",
            "//a.example",
            "/\\a.example",
            "/\t/a.example",
            "/é",
        ] {
            assert_eq!(local_url(url), "/", "{url}");
        }
    }

    #[test]
    fn the_cookie_is_private_to_one_port_and_secure_with_https() -> Result<()> {
        let request = Request::builder()
            .header("host", "localhost:8443")
            .body("".into());
        let name = cookie_name(&request.expect("a request"))?;
        let response = Cookie {
            name,
            is_secure: true,
        }
        .redirect("t", "/");
        let expected = "ottla-session-8443=t; Path=/; HttpOnly; SameSite=Lax; Secure";
        assert_eq!(response.headers()[header::SET_COOKIE], expected);
        Ok(())
    }
}
