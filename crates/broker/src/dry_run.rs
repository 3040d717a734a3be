//! The steps of a start, without their effects.
//!
//! R1  no file is created, changed, removed or locked, and no socket listens
//! R2  each step is the function that the start calls. Only the file system and the binding of sockets are replaced

mod overlay;
mod partitions;
mod ports;
mod space;

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use ottla_config::{BrokerConfig, ConfigMap};
use ottla_metadata::{Image, state::supported_features};
use ottla_node::open_storage;
use ottla_quorum::{METADATA_DIRECTORY, check_feature_level};
use ottla_storage::{
    broker::directory::{DirectoryError, Layout},
    fs::{FileSystem, OsFileSystem},
};
use ottla_types::extensions::files;

use self::{overlay::Overlay, ports::Ports};
use crate::{
    admin::AdminListener,
    admin_defaults::AdminDefaults,
    clock::Clock,
    entropy,
    error::StartError,
    listeners::check_settings,
    network::{opa, sasl::Sasl, tls::Tls},
    opening::{Options, open_node},
    thread_limit, tiering,
};

/// How often the directories of a running server are read before an error counts. Its files change meanwhile.
const ATTEMPTS: usize = 3;

/// The threads that the server starts before the node: for signals, and for systemd.
const SERVER_THREADS: usize = 2;

/// The parts of a configuration that a [`DryRun`] examines. The default is all of them.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct DryRunScope {
    /// Leaves out the listeners, with their TLS and SASL settings.
    pub skips_listeners: bool,
    /// Leaves out the log directories and the metadata log.
    pub skips_storage: bool,
}

/// What a start would find. It is safe beside a server that uses the same configuration.
///
/// The steps log the same lines as in a start. Like a start, they fetch the keys of an OAuth provider.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct DryRun {
    /// The errors that would stop the start, or keep a listener from being served as configured. Of the log
    /// directories, only the first is found. [`BrokerConfig::missing_protections`] and [`BrokerConfig::mistakes`]
    /// list further ones.
    pub obstacles: Vec<StartError>,
    /// The errors that end when the server which has locked the log directories stops.
    pub in_use: Vec<StartError>,
    /// The id of the cluster. `None` if the directories are not formatted or cannot be used.
    pub cluster_id: Option<String>,
    /// Whether the node is the only voter. `None` if the metadata log was not read.
    pub is_sole_voter: Option<bool>,
    /// The voters of the metadata quorum. Empty if the node does not know them yet.
    pub voters: Vec<ottla_types::BrokerId>,
    /// Whether the start would format all directories.
    pub formats: bool,
    /// The content of the metadata log, if that can be opened.
    pub image: Option<Image>,
}

impl DryRun {
    /// Runs the steps of [`Broker::start_with`](crate::Broker::start_with) up to the first contact with other
    /// nodes.
    #[must_use]
    pub fn of(options: &Options, defaults: &AdminDefaults, scope: DryRunScope) -> Self {
        let (config, clock, mut run) = (&options.config, Clock::start(), Self::default());
        let security = (!scope.skips_listeners).then(|| {
            let sasl = Sasl::load(config, &mut run.obstacles);
            (sasl, Tls::load(config, clock, &mut run.obstacles))
        });
        let is_secure = run.obstacles.is_empty();
        run.obstacles.extend(opa::load(config, clock).err());
        run.obstacles.extend(tiering::check(config).err());
        let layout = Layout::of(config);
        // A lock file that cannot be read is reported when its directory is opened.
        let is_locked = |path: &&Path| OsFileSystem.is_locked(&path.join(".lock")).unwrap_or(false);
        let locked = layout.all().filter(is_locked);
        let locked: Vec<PathBuf> = locked.map(PathBuf::from).collect();
        // With unknown directories, any server may be the one that is to be replaced.
        let is_running = !locked.is_empty() || scope.skips_storage;
        if !scope.skips_storage {
            let errors = locked.into_iter().map(DirectoryError::Locked);
            run.in_use.extend(errors.map(StartError::from));
            run.read_storage(options, clock, if is_running { ATTEMPTS } else { 1 });
        }
        let threads = thread_limit::needed(config) + SERVER_THREADS;
        let allowed = match is_running {
            true => thread_limit::compare(threads),
            false => thread_limit::probe(threads),
        };
        run.obstacles.extend(allowed.err());
        let ports = Ports::new(is_running);
        let sasl = security.as_ref().map(|(sasl, _)| sasl);
        let probe = |address| ports.probe(address);
        let errors = AdminListener::check(config, defaults, sasl, &probe);
        run.obstacles.extend(errors);
        if let Some((sasl, tls)) = &security {
            let dynamic = run.image.as_ref().map(|it| with_dynamic(config, it));
            let dynamic = dynamic.as_ref().unwrap_or(config);
            let (fixed, all) = (&config.listeners.listeners, &dynamic.listeners.listeners);
            let added = all
                .iter()
                .filter(|it| fixed.iter().all(|own| own.port != it.port));
            run.obstacles
                .extend(fixed.iter().filter_map(|it| ports.check(it).err()));
            for endpoint in added {
                let unusable = |error: StartError| unusable(&endpoint.listener, &error.to_string());
                run.obstacles
                    .extend(ports.check(endpoint).err().map(unusable));
            }
            if is_secure {
                run.check_dynamic((config, dynamic), sasl, tls);
            }
        }
        run.in_use.extend(ports.into_taken());
        run
    }

    fn read_storage(&mut self, options: &Options, clock: Clock, attempts: usize) {
        let mut outcome = self.open(options, clock);
        for _ in 1..attempts {
            outcome = outcome.or_else(|_| self.open(options, clock));
        }
        self.obstacles.extend(outcome.err());
    }

    fn open(&mut self, options: &Options, clock: Clock) -> Result<(), StartError> {
        let overlay = Overlay::default();
        // The mark is read before any segment. One that is newer than their lengths would show a loss of records.
        let directory = Layout::of(&options.config)
            .metadata()
            .join(METADATA_DIRECTORY);
        if let Err(error) = overlay.freeze(&directory.join(files::LOG_END)) {
            // The steps below report it, unless the file may be missing.
            tracing::debug!("The end mark of the metadata log cannot be read: {error}");
        }
        let fs: Arc<dyn FileSystem> = Arc::new(overlay);
        let (id, now) = (options.cluster_id.as_deref(), clock.now().wall);
        let opened = open_storage(&fs, &options.config, id, now, entropy::number()?)?;
        self.formats = opened.is_new;
        let is_known = !opened.is_new || id.is_some();
        self.cluster_id = is_known.then(|| opened.identity.cluster_id.clone());
        let bootstrap = opened.bootstrap.clone();
        let (node, quorum) = open_node(options, opened, fs, clock, &[])?;
        self.is_sole_voter = Some(quorum.is_sole_voter());
        self.voters = quorum.voters().collect();
        let image = quorum.stored_image().unwrap_or_else(|| quorum.image());
        let is_first_start = image.features().iter().next().is_none();
        for directory in Layout::of(&options.config).all() {
            if is_first_start || !directory.join("meta.properties").exists() {
                space::check(directory, space::FIRST_FILES)?;
            }
        }
        space::check_vote(Layout::of(&options.config).metadata())?;
        // The first controller writes the bootstrap records to an empty log.
        if is_first_start && options.config.identity.roles.controller {
            for name in supported_features().keys() {
                match bootstrap.level(name) {
                    0 => {}
                    level => check_feature_level(name, level)?,
                }
            }
        }
        for (name, level) in image.features().iter() {
            check_feature_level(name, level)?;
        }
        self.image = Some(image.clone());
        partitions::check(&node, image)
    }

    /// Checks the listeners and stores of the dynamic configuration.
    fn check_dynamic(&mut self, configs: (&BrokerConfig, &BrokerConfig), sasl: &Sasl, tls: &Tls) {
        let (_, dynamic) = configs;
        tls.reload(dynamic, true);
        for endpoint in dynamic.listeners.broker_listeners() {
            if let Err(reason) = check_settings(sasl, configs, endpoint) {
                self.obstacles.push(unusable(&endpoint.listener, &reason));
            }
        }
    }
}

fn unusable(listener: &str, reason: &str) -> StartError {
    StartError::DynamicListener {
        listener: listener.to_owned(),
        reason: reason.to_owned(),
    }
}

/// The node's configuration with the dynamic settings of its metadata log, or without them if the log cannot be read. No file
/// is changed.
pub(crate) fn with_stored_settings(options: &Options) -> BrokerConfig {
    let (config, mut run) = (&options.config, DryRun::default());
    let is_formatted = Layout::of(config)
        .metadata()
        .join(METADATA_DIRECTORY)
        .exists();
    if is_formatted && let Err(error) = run.open(options, Clock::start()) {
        tracing::warn!("The dynamic settings of this node may be unknown: {error}");
    }
    run.image
        .map_or_else(|| config.clone(), |image| with_dynamic(config, &image))
}

fn with_dynamic(config: &BrokerConfig, image: &Image) -> BrokerConfig {
    let (stored, none) = (image.configs(), ConfigMap::new());
    let layers = [
        stored.broker_default(),
        stored.broker(config.identity.node_id),
    ];
    let [shared, own] = layers.map(|it| it.map_or(&none, |it| &**it));
    config.with_dynamic_lenient(shared, own).0
}
