//! The C interface of MIT Kerberos (RFC 2744 and the credential store extension), loaded at run time.

use std::{
    ffi::{CStr, c_char, c_int, c_long, c_void},
    io, ptr,
};

use libloading::Library;

#[cfg(not(target_os = "macos"))]
const FILE_NAME: &str = "libgssapi_krb5.so.2";
#[cfg(target_os = "macos")]
const FILE_NAME: &str = "libgssapi_krb5.2.2.dylib";

/// A name, credential or context that the library owns.
pub(super) type Handle = *mut c_void;

/// `gss_buffer_desc`.
#[repr(C)]
#[cfg_attr(all(target_os = "macos", target_arch = "x86_64"), repr(packed(2)))]
pub(super) struct Buffer {
    pub(super) length: usize,
    pub(super) value: *const u8,
}

impl Buffer {
    pub(super) const EMPTY: Self = Self {
        length: 0,
        value: ptr::null(),
    };

    /// An input for the library, valid as long as `bytes`.
    pub(super) const fn of(bytes: &[u8]) -> Self {
        Self {
            length: bytes.len(),
            value: bytes.as_ptr(),
        }
    }
}

/// `gss_OID_desc`.
#[repr(C)]
#[cfg_attr(all(target_os = "macos", target_arch = "x86_64"), repr(packed(2)))]
pub(super) struct Oid {
    length: u32,
    elements: *const u8,
}

/// The Kerberos mechanism, 1.2.840.113554.1.2.2.
pub(super) const KERBEROS: Oid = Oid {
    length: 9,
    elements: b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02".as_ptr(),
};
/// Names of the form `name/host@REALM`, 1.2.840.113554.1.2.2.1.
pub(super) const PRINCIPAL_NAME: Oid = Oid {
    length: 10,
    elements: b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01".as_ptr(),
};
/// Names of the form `service@host`, 1.2.840.113554.1.2.1.4.
pub(super) const SERVICE_NAME: Oid = Oid {
    length: 10,
    elements: b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x01\x04".as_ptr(),
};

/// `gss_OID_set_desc`, `gss_key_value_set_desc`: both are a count and a pointer.
#[repr(C)]
#[cfg_attr(all(target_os = "macos", target_arch = "x86_64"), repr(packed(2)))]
pub(super) struct Set<Count, Element> {
    pub(super) count: Count,
    pub(super) elements: *const Element,
}

/// `gss_key_value_element_desc`: a key and its value.
pub(super) type KeyValue = [*const c_char; 2];

macro_rules! functions {
    ($($name:ident($($argument:ty),*) $(-> $result:ty)?;)*) => {
        /// The functions of the library. The first argument of each `gss_` function receives its minor status.
        pub(super) struct Functions {
            $(pub(super) $name: unsafe extern "C" fn($($argument),*) $(-> $result)?,)*
            /// Keeps the functions loaded.
            _library: Library,
        }

        impl Functions {
            pub(super) fn load() -> io::Result<Self> {
                // SAFETY: loading runs the initializers of the system's Kerberos libraries, which have no preconditions.
                let library = unsafe { Library::new(FILE_NAME) }.map_err(unloadable)?;
                Ok(Self {
                    // SAFETY: the types are those of gssapi.h, gssapi_ext.h, krb5.h and profile.h, and `Self` owns the library.
                    $($name: *unsafe { library.get(stringify!($name)) }.map_err(unloadable)?,)*
                    _library: library,
                })
            }
        }
    };
}

functions! {
    gss_import_name(&mut u32, &Buffer, &Oid, &mut Handle) -> u32;
    gss_display_name(&mut u32, Handle, &mut Buffer, *mut c_void) -> u32;
    gss_display_status(&mut u32, u32, c_int, *const Oid, &mut u32, &mut Buffer) -> u32;
    gss_acquire_cred_from(
        &mut u32, Handle, u32, &Set<usize, Oid>, c_int, &Set<u32, KeyValue>, &mut Handle, *mut c_void, &mut u32
    ) -> u32;
    gss_init_sec_context(
        &mut u32, Handle, &mut Handle, Handle, &Oid, u32, u32, *const c_void, &Buffer, *mut c_void, &mut Buffer,
        *mut u32, *mut u32
    ) -> u32;
    gss_accept_sec_context(
        &mut u32, &mut Handle, Handle, &Buffer, *const c_void, &mut Handle, *mut c_void, &mut Buffer, *mut u32,
        *mut u32, *mut Handle
    ) -> u32;
    gss_wrap(&mut u32, Handle, c_int, u32, &Buffer, *mut c_int, &mut Buffer) -> u32;
    gss_unwrap(&mut u32, Handle, &Buffer, &mut Buffer, *mut c_int, *mut u32) -> u32;
    gss_release_buffer(&mut u32, &mut Buffer) -> u32;
    gss_release_name(&mut u32, &mut Handle) -> u32;
    gss_release_cred(&mut u32, &mut Handle) -> u32;
    gss_delete_sec_context(&mut u32, &mut Handle, *mut Buffer) -> u32;
    krb5_init_context(&mut Handle) -> i32;
    krb5_free_context(Handle);
    krb5_get_default_realm(Handle, &mut *mut c_char) -> i32;
    krb5_free_default_realm(Handle, *mut c_char);
    krb5_get_profile(Handle, &mut Handle) -> i32;
    profile_get_string(Handle, *const c_char, *const c_char, *const c_char, *const c_char, &mut *mut c_char) -> c_long;
    profile_release_string(*mut c_char);
    profile_release(Handle);
}

fn unloadable(error: libloading::Error) -> io::Error {
    let cause =
        std::error::Error::source(&error).map_or_else(|| error.to_string(), ToString::to_string);
    io::Error::other(format!(
        "{FILE_NAME} cannot be loaded ({cause}). Install MIT Kerberos, such as the package libgssapi-krb5-2 or krb5-libs"
    ))
}

impl Functions {
    /// Copies and frees a buffer.
    ///
    /// # Safety
    /// `buffer` must be [`Buffer::EMPTY`], or an output of the library.
    pub(super) unsafe fn take(&self, mut buffer: Buffer) -> Vec<u8> {
        let (value, length) = (buffer.value, buffer.length);
        if value.is_null() {
            return Vec::new();
        }
        // SAFETY: the library has allocated `length` bytes, which are freed once, after the copy.
        unsafe {
            let bytes = std::slice::from_raw_parts(value, length).to_vec();
            (self.gss_release_buffer)(&mut 0, &mut buffer);
            bytes
        }
    }

    pub(super) fn default_realm(&self) -> Option<String> {
        let (mut context, mut realm) = (ptr::null_mut(), ptr::null_mut());
        // SAFETY: each value is used only after the call that creates it has succeeded, and is freed once.
        unsafe {
            if (self.krb5_init_context)(&mut context) != 0 {
                return None;
            }
            let found = ((self.krb5_get_default_realm)(context, &mut realm) == 0).then(|| {
                let text = CStr::from_ptr(realm).to_string_lossy().into_owned();
                (self.krb5_free_default_realm)(context, realm);
                text
            });
            (self.krb5_free_context)(context);
            found
        }
    }

    /// The value of `default_rcache_name` in the Kerberos configuration.
    pub(super) fn default_replay_cache(&self) -> Option<String> {
        let (section, key) = (c"libdefaults".as_ptr(), c"default_rcache_name".as_ptr());
        let (mut context, mut profile, mut value) =
            (ptr::null_mut(), ptr::null_mut(), ptr::null_mut());
        // SAFETY: as in `default_realm`. The subkey and the default may be null; a missing key then gives null.
        unsafe {
            if (self.krb5_init_context)(&mut context) != 0 {
                return None;
            }
            let mut found = None;
            if (self.krb5_get_profile)(context, &mut profile) == 0 {
                let status = (self.profile_get_string)(
                    profile,
                    section,
                    key,
                    ptr::null(),
                    ptr::null(),
                    &mut value,
                );
                if status == 0 && !value.is_null() {
                    found = Some(CStr::from_ptr(value).to_string_lossy().into_owned());
                    (self.profile_release_string)(value);
                }
                (self.profile_release)(profile);
            }
            (self.krb5_free_context)(context);
            found
        }
    }
}
