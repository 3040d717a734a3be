//! An HTTP server with limits and TLS, for the admin listener and the console.
