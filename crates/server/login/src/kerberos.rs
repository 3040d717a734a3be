//! [`Gssapi`] with the host's MIT Kerberos library.
//!
//! Credentials are acquired anew for each context, so a replaced keytab or ticket cache takes effect at once. A client
//! with a keytab keeps its tickets in memory, and the library replaces them before they expire.

#![expect(unsafe_code, reason = "calls a C library")]

mod ffi;
mod replay_cache;

use std::{
    ffi::{CString, c_int},
    fmt, io, ptr,
    sync::{Arc, OnceLock},
};

use ottla_security::kerberos::{Context, Failure, Gssapi, Login, Store};
use ottla_types::Saturate as _;

use self::{
    ffi::{Buffer, Functions, Handle, KeyValue, Oid, Set},
    replay_cache::ReplayCache,
};

const CONTINUE_NEEDED: u32 = 1;
const INITIATE: c_int = 1;
const ACCEPT: c_int = 2;
/// The context flags for mutual authentication, sequence checks and integrity.
const FLAGS: u32 = 2 | 8 | 32;
/// The minor codes `KRB5KRB_AP_ERR_TKT_NYV` and `KRB5KRB_AP_ERR_REPEAT`.
const RETRIABLE: [i32; 2] = [-1_765_328_351, -1_765_328_350];

/// Loads the library. It stays loaded, since it has state of its own, such as ticket caches.
pub(crate) fn load() -> io::Result<Arc<dyn Gssapi>> {
    static FUNCTIONS: OnceLock<Result<Functions, String>> = OnceLock::new();
    match FUNCTIONS.get_or_init(|| Functions::load().map_err(|error| error.to_string())) {
        Ok(functions) => Ok(Arc::new(Kerberos(functions))),
        Err(reason) => Err(io::Error::other(reason.as_str())),
    }
}

#[derive(Clone, Copy)]
struct Kerberos(&'static Functions);

impl fmt::Debug for Kerberos {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Kerberos")
    }
}

/// A name or credential, which may be null. It is released on drop.
struct Owned {
    handle: Handle,
    release: unsafe extern "C" fn(&mut u32, &mut Handle) -> u32,
}

impl Drop for Owned {
    fn drop(&mut self) {
        if !self.handle.is_null() {
            // SAFETY: the handle is the library's, is of the kind that `release` takes, and has no other owner.
            unsafe { (self.release)(&mut 0, &mut self.handle) };
        }
    }
}

impl Kerberos {
    /// Turns the statuses of a call into a result, which says whether the call is complete.
    fn check(self, major: u32, minor: u32) -> Result<bool, Failure> {
        if major <= CONTINUE_NEEDED {
            return Ok(major == 0);
        }
        // The minor status, if there is one, is the more specific.
        let (status, kind) = if minor == 0 { (major, 1) } else { (minor, 2) };
        let mut text = Buffer::EMPTY;
        // SAFETY: a null mechanism is allowed, and `text` is the call's output.
        let text = unsafe {
            (self.0.gss_display_status)(&mut 0, status, kind, ptr::null(), &mut 0, &mut text);
            self.0.take(text)
        };
        let message = format!("{} (GSS status {major:#x})", String::from_utf8_lossy(&text));
        Err(Failure::new(
            message,
            RETRIABLE.contains(&minor.cast_signed()),
        ))
    }

    const fn no_name(self) -> Owned {
        Owned {
            handle: ptr::null_mut(),
            release: self.0.gss_release_name,
        }
    }

    fn name(self, text: &str, kind: &Oid) -> Result<Owned, Failure> {
        let (mut name, mut minor, input) = (self.no_name(), 0, Buffer::of(text.as_bytes()));
        // SAFETY: the input borrows from `text`.
        let major = unsafe { (self.0.gss_import_name)(&mut minor, &input, kind, &mut name.handle) };
        self.check(major, minor).map(|_| name)
    }

    fn text_of(self, name: &Owned) -> Result<String, Failure> {
        let (mut text, mut minor) = (Buffer::EMPTY, 0);
        // SAFETY: `name` is the library's, the last output is optional, and `text` is the call's output.
        let (major, text) = unsafe {
            let major =
                (self.0.gss_display_name)(&mut minor, name.handle, &mut text, ptr::null_mut());
            (major, self.0.take(text))
        };
        self.check(major, minor)?;
        String::from_utf8(text)
            .map_err(|_| Failure::new("the principal is not UTF-8".to_owned(), false))
    }

    /// Acquires the credential of `login` from `stores`, which are pairs such as `keytab` and its path.
    fn credential(
        self,
        login: &Login,
        usage: c_int,
        stores: &[(&str, &str)],
    ) -> Result<Owned, Failure> {
        let name = match &login.principal {
            Some(principal) => self.name(principal, &ffi::PRINCIPAL_NAME)?,
            None => self.no_name(),
        };
        let texts = stores
            .iter()
            .map(|(key, value)| Ok([CString::new(*key)?, CString::new(*value)?]));
        let texts = texts.collect::<io::Result<Vec<_>>>();
        let texts = texts.map_err(|error| Failure::new(error.to_string(), false))?;
        let pairs: Vec<KeyValue> = texts
            .iter()
            .map(|[key, value]| [key.as_ptr(), value.as_ptr()])
            .collect();
        let stores = Set {
            count: pairs.len().saturate(),
            elements: pairs.as_ptr(),
        };
        let kerberos = ffi::KERBEROS;
        let mechanisms = Set {
            count: 1,
            elements: &raw const kerberos,
        };
        let mut credential = Owned {
            handle: ptr::null_mut(),
            release: self.0.gss_release_cred,
        };
        // Asking for the lifetime makes the library get a ticket now, rather than at the first step.
        let (mut minor, mut lifetime) = (0, 0);
        // SAFETY: the sets point into `kerberos`, `pairs` and `texts`. A null name and a null output are allowed.
        let major = unsafe {
            (self.0.gss_acquire_cred_from)(
                &mut minor,
                name.handle,
                u32::MAX,
                &mechanisms,
                usage,
                &stores,
                &mut credential.handle,
                ptr::null_mut(),
                &mut lifetime,
            )
        };
        self.check(major, minor).map(|_| credential)
    }

    fn client_credential(self, login: &Login) -> Result<Owned, Failure> {
        let cached = login.ticket_cache.as_ref().map(|cache| {
            let store = path(cache).map(|path| ("ccache", path));
            self.credential(login, INITIATE, store.as_slice())
        });
        match (cached, &login.keytab) {
            (Some(Ok(credential)), _) => Ok(credential),
            (_, Some(keytab)) => {
                let keytab = path(keytab).unwrap_or("/etc/krb5.keytab");
                let principal = login.principal.as_deref().unwrap_or_default();
                let cache = format!("MEMORY:ottla {principal} {keytab}");
                self.credential(
                    login,
                    INITIATE,
                    &[("client_keytab", keytab), ("ccache", &cache)],
                )
            }
            (Some(failed), None) => failed,
            (None, None) => Err(Failure::new(
                "there is no keytab or ticket cache".to_owned(),
                false,
            )),
        }
    }

    /// The replay cache of this process. The first call that succeeds chooses it.
    fn replay_cache(self) -> Result<&'static ReplayCache, Failure> {
        static CACHE: OnceLock<ReplayCache> = OnceLock::new();
        if let Some(cache) = CACHE.get() {
            return Ok(cache);
        }
        let variable = |name: &str| Some(std::env::var_os(name)?.to_string_lossy().into_owned());
        let cache = ReplayCache::choose(variable, self.0.default_replay_cache());
        let cache = cache.map_err(|reason| Failure::new(reason, false))?;
        Ok(CACHE.get_or_init(|| cache))
    }

    fn context(self, credential: Owned, target: Option<Owned>) -> Box<dyn Context> {
        Box::new(SecurityContext {
            library: self,
            handle: ptr::null_mut(),
            credential,
            target,
            is_established: false,
            client_name: None,
        })
    }
}

fn path(store: &Store) -> Option<&str> {
    match store {
        Store::Path(path) => Some(path.strip_prefix("file:").unwrap_or(path)),
        _ => None,
    }
}

impl Gssapi for Kerberos {
    fn default_realm(&self) -> Option<String> {
        self.0.default_realm()
    }

    fn accept(&self, login: &Login) -> Result<Box<dyn Context>, Failure> {
        let keytab = login.keytab.as_ref().and_then(path);
        let stores = [("keytab", keytab), ("rcache", self.replay_cache()?.name())];
        let stores: Vec<_> = stores
            .into_iter()
            .filter_map(|(key, value)| Some((key, value?)))
            .collect();
        Ok(self.context(self.credential(login, ACCEPT, &stores)?, None))
    }

    fn initiate(
        &self,
        login: &Login,
        service: &str,
        host: &str,
    ) -> Result<Box<dyn Context>, Failure> {
        let target = self.name(&format!("{service}@{host}"), &ffi::SERVICE_NAME)?;
        Ok(self.context(self.client_credential(login)?, Some(target)))
    }
}

struct SecurityContext {
    library: Kerberos,
    /// Null before the first step.
    handle: Handle,
    credential: Owned,
    /// The service, in a client's context.
    target: Option<Owned>,
    is_established: bool,
    client_name: Option<String>,
}

// SAFETY: the library's handles are not tied to a thread, and `&self` gives no access to them.
unsafe impl Send for SecurityContext {}

impl Context for SecurityContext {
    fn step(&mut self, token: &[u8]) -> Result<Vec<u8>, Failure> {
        let (library, credential) = (self.library, self.credential.handle);
        let (input, mut output, mut minor) = (Buffer::of(token), Buffer::EMPTY, 0);
        let mut client = library.no_name();
        // SAFETY: the handles are the library's, the input borrows from `token`, the null arguments are optional, and
        // `output` is the call's output.
        let (major, output) = unsafe {
            let major = match &self.target {
                Some(target) => (library.0.gss_init_sec_context)(
                    &mut minor,
                    credential,
                    &mut self.handle,
                    target.handle,
                    &ffi::KERBEROS,
                    FLAGS,
                    0,
                    ptr::null(),
                    &input,
                    ptr::null_mut(),
                    &mut output,
                    ptr::null_mut(),
                    ptr::null_mut(),
                ),
                None => (library.0.gss_accept_sec_context)(
                    &mut minor,
                    &mut self.handle,
                    credential,
                    &input,
                    ptr::null(),
                    &mut client.handle,
                    ptr::null_mut(),
                    &mut output,
                    ptr::null_mut(),
                    ptr::null_mut(),
                    ptr::null_mut(),
                ),
            };
            (major, library.0.take(output))
        };
        self.is_established = library.check(major, minor)?;
        if self.is_established && !client.handle.is_null() {
            self.client_name = Some(library.text_of(&client)?);
        }
        Ok(output)
    }

    fn is_established(&self) -> bool {
        self.is_established
    }

    fn client_name(&self) -> Option<&str> {
        self.client_name.as_deref()
    }

    fn wrap(&mut self, message: &[u8]) -> Result<Vec<u8>, Failure> {
        let functions = self.library.0;
        let (input, mut output, mut minor) = (Buffer::of(message), Buffer::EMPTY, 0);
        // SAFETY: as in `step`. The library refuses a null context.
        let (major, output) = unsafe {
            let major = (functions.gss_wrap)(
                &mut minor,
                self.handle,
                0,
                0,
                &input,
                ptr::null_mut(),
                &mut output,
            );
            (major, functions.take(output))
        };
        self.library.check(major, minor).map(|_| output)
    }

    fn unwrap(&mut self, token: &[u8]) -> Result<Vec<u8>, Failure> {
        let functions = self.library.0;
        let (input, mut output, mut minor) = (Buffer::of(token), Buffer::EMPTY, 0);
        // SAFETY: as in `step`. The library refuses a null context.
        let (major, output) = unsafe {
            let (encrypted, quality) = (ptr::null_mut(), ptr::null_mut());
            let major = (functions.gss_unwrap)(
                &mut minor,
                self.handle,
                &input,
                &mut output,
                encrypted,
                quality,
            );
            (major, functions.take(output))
        };
        self.library.check(major, minor).map(|_| output)
    }
}

impl Drop for SecurityContext {
    fn drop(&mut self) {
        if !self.handle.is_null() {
            // SAFETY: the handle is the library's and has no other owner. The output is optional.
            unsafe {
                (self.library.0.gss_delete_sec_context)(&mut 0, &mut self.handle, ptr::null_mut())
            };
        }
    }
}
