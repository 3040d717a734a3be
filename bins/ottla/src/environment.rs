//! The environment variables of the process, read once.

/// Points the Kerberos library to the file that `-Djava.security.krb5.conf` names. Must be called before
/// the first thread is started.
pub(crate) fn export_kerberos_config() {
    if let Some(path) = ottla_login::System::from_environment().unused_kerberos_config() {
        #[expect(unsafe_code, reason = "the library reads only the environment")]
        // SAFETY: the process has no other thread that could read the environment.
        unsafe {
            std::env::set_var("KRB5_CONFIG", path);
        }
    }
}

/// Names and values of the variables that are text. As in Java, `KAFKA_` variables count even if they are not.
pub(crate) struct Environment(Vec<(String, String)>);

impl Environment {
    pub(crate) fn read() -> Self {
        let text = |(name, value): (std::ffi::OsString, std::ffi::OsString)| {
            let name = name.into_string().ok()?;
            let counts = name.starts_with("KAFKA_") || value.to_str().is_some();
            counts.then(|| (name, value.to_string_lossy().into_owned()))
        };
        Self(std::env::vars_os().filter_map(text).collect())
    }

    pub(crate) fn of(variables: &[(&str, &str)]) -> Self {
        let owned = |(name, value): &(&str, &str)| ((*name).to_owned(), (*value).to_owned());
        Self(variables.iter().map(owned).collect())
    }

    /// The value of a variable that is set and not empty.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.0
            .iter()
            .find(|(key, value)| key == name && !value.is_empty())
            .map(|(_, value)| value.as_str())
    }

    /// Whether a variable is set, be it to an empty value.
    pub(crate) fn is_set(&self, name: &str) -> bool {
        self.0.iter().any(|(key, _)| key == name)
    }

    pub(crate) fn into_variables(self) -> Vec<(String, String)> {
        self.0
    }
}
