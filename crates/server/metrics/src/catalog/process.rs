//! The process and its machine.

use crate::{Kind, metric::declare};

declare! {
    title: "Process",
    introduction: "Served by every node. Ottla has no JVM: the `jvm_*` and `java_lang_*` names carry the closest figure of the \
        native process, or 0 where there is none. Without Linux's `/proc`, memory, threads, load and disk bytes are left out.",

    /// CPU time of the process, in seconds.
    CPU_SECONDS: Counter [] = Process "process_cpu_seconds_total";
    /// CPU time of the process, in nanoseconds.
    CPU_NANOS: Gauge [] = Jvm "java_lang_operatingsystem_processcputime";
    /// Share of the last minute in which the available processors had no work of this process, from 0 to 1. On Linux, time in which a thread for connections waits for a processor counts as work, such as beside a busy neighbour or under a container's limit. The same threads serve sockets and requests, and are replaced while they wait for a disk.
    IDLE_RATIO: Gauge [] =
        Core "kafka_network_socketserver_networkprocessoravgidlepercent",
        Jmx "kafka_network_socketserver_networkprocessoravgidle_percent",
        Jmx "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent",
        Confluent "kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent_oneminuterate",
        Jmx "kafka_network_processor_idle_percent".fixed(&[("networkProcessor", "0")]),
        Legacy "kafka_network_processor_value".fixed(&[("name", "IdlePercent"), ("networkProcessor", "0")]),
        Legacy "kafka_server_kafkarequesthandlerpool_oneminuterate".fixed(&[("name", "RequestHandlerAvgIdlePercent")]);
    /// Nanoseconds without such work, per available processor.
    IDLE_NANOS: Counter [] =
        Reporter "kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent_total",
        Jmx "kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent_count_total";
    /// Share of time that the machine's processors were busy in the last minute, from 0 to 1.
    MACHINE_CPU_RATIO: Gauge [] =
        Jvm "java_lang_operatingsystem_cpuload",
        Jvm "java_lang_operatingsystem_systemcpuload";
    /// Load average of the machine over 1 minute.
    LOAD_1M: Gauge [] =
        Extra "kafka_server_kafkaserver_linux_load_avg_1m",
        Jvm "java_lang_operatingsystem_systemloadaverage";
    /// Load average of the machine over 5 minutes.
    LOAD_5M: Gauge [] = Extra "kafka_server_kafkaserver_linux_load_avg_5m";
    /// Load average of the machine over 15 minutes.
    LOAD_15M: Gauge [] = Extra "kafka_server_kafkaserver_linux_load_avg_15m";
    /// Resident memory of the process, in bytes.
    RESIDENT_BYTES: Gauge [] = Process "process_resident_memory_bytes";
    /// Resident bytes. There is no JVM: heap is anonymous memory, nonheap is mapped files such as the program.
    MEMORY_USED: Gauge ["area"] =
        Jvm "jvm_memory_used_bytes",
        Jvm "jvm_memory_bytes_used",
        Jvm "jvm_memory_committed_bytes",
        Jvm "jvm_memory_bytes_committed";
    /// The memory limit of the control group, or the machine's memory, in bytes. There is no JVM: both areas share it.
    MEMORY_MAX: Gauge ["area"] = Jvm "jvm_memory_max_bytes", Jvm "jvm_memory_bytes_max";
    /// Resident anonymous memory, in bytes. There is no JVM heap.
    HEAP_USED: Gauge [] =
        Jvm "java_lang_memory_heapmemoryusage_used",
        Jvm "java_lang_memory_heapmemoryusage_committed";
    /// Resident mapped files, such as the program, in bytes. There is no JVM.
    NON_HEAP_USED: Gauge [] =
        Jvm "java_lang_memory_nonheapmemoryusage_used",
        Jvm "java_lang_memory_nonheapmemoryusage_committed";
    /// The memory limit of the control group, or the machine's memory, in bytes.
    MEMORY_LIMIT: Gauge [] =
        Ottla "ottla_memory_limit_bytes",
        Jvm "java_lang_memory_heapmemoryusage_max",
        Jvm "java_lang_memory_nonheapmemoryusage_max";
    /// Open file descriptors.
    OPEN_FDS: Gauge [] = Process "process_open_fds";
    /// The limit of open file descriptors.
    MAX_FDS: Gauge [] = Process "process_max_fds";
    /// Files that logs keep open.
    LOG_FILES: Gauge [] = Ottla "ottla_log_files_open";
    /// Files that logs may keep open. It falls when connections need descriptors.
    MAX_LOG_FILES: Gauge [] = Ottla "ottla_log_files_limit";
    /// Files of logs that were closed to free their descriptors. `state` is `synced`, or `unsynced` if that took a sync.
    EVICTED_LOG_FILES: Counter ["state"] = Ottla "ottla_log_files_evicted_total";
    /// Always 1. The labels are those of `ottla --version`; an embedded broker has the commit `unknown`.
    BUILD_INFO: Gauge ["version", "commit"] = Ottla "ottla_build_info";
    /// Start of the process, in seconds since 1970.
    START_SECONDS: Gauge [] = Process "process_start_time_seconds";
    /// Start of the process, in milliseconds since 1970.
    START_MILLIS: Gauge [] = Jvm "java_lang_runtime_starttime";
    /// Milliseconds since the process started.
    UPTIME_MILLIS: Gauge [] = Jvm "java_lang_runtime_uptime";
    /// Threads of the process.
    THREADS: Gauge [] =
        Process "process_threads",
        Jvm "jvm_threads_current",
        Jvm "java_lang_threading_threadcount";
    /// Threads of the process. There is no JVM: all count as RUNNABLE.
    THREADS_BY_STATE: Gauge ["state"] = Jvm "jvm_threads_state";
    /// The most threads that a scrape has seen.
    THREADS_PEAK: Gauge [] = Jvm "jvm_threads_peak", Jvm "java_lang_threading_peakthreadcount";
    /// Bytes that the process of a broker has read from storage devices.
    BROKER_DISK_READ: Gauge [] = Core "kafka_server_kafkaserver_linux_disk_read_bytes";
    /// Bytes that the process of a broker has written to storage devices.
    BROKER_DISK_WRITTEN: Gauge [] = Core "kafka_server_kafkaserver_linux_disk_write_bytes";
    /// Bytes that the process of a controller has read from storage devices.
    CONTROLLER_DISK_READ: Gauge [] = Core "kafka_server_controllerserver_linux_disk_read_bytes";
    /// Bytes that the process of a controller has written to storage devices.
    CONTROLLER_DISK_WRITTEN: Gauge [] = Core "kafka_server_controllerserver_linux_disk_write_bytes";
    /// Bytes that the process of a broker has read with system calls, from any source.
    BROKER_DISK_RCHAR: Gauge [] = Core "kafka_server_kafkaserver_linux_disk_rchar";
    /// Bytes that the process of a broker has written with system calls, to any destination.
    BROKER_DISK_WCHAR: Gauge [] = Core "kafka_server_kafkaserver_linux_disk_wchar";
    /// System calls for reading by the process of a broker.
    BROKER_DISK_SYSCR: Gauge [] = Core "kafka_server_kafkaserver_linux_disk_syscr";
    /// System calls for writing by the process of a broker.
    BROKER_DISK_SYSCW: Gauge [] = Core "kafka_server_kafkaserver_linux_disk_syscw";
    /// Bytes that the process of a broker has deleted or truncated before they reached a device.
    BROKER_DISK_CANCELLED: Gauge [] = Core "kafka_server_kafkaserver_linux_disk_cancelled_write_bytes";
    /// Bytes that the process of a controller has read with system calls, from any source.
    CONTROLLER_DISK_RCHAR: Gauge [] = Core "kafka_server_controllerserver_linux_disk_rchar";
    /// Bytes that the process of a controller has written with system calls, to any destination.
    CONTROLLER_DISK_WCHAR: Gauge [] = Core "kafka_server_controllerserver_linux_disk_wchar";
    /// System calls for reading by the process of a controller.
    CONTROLLER_DISK_SYSCR: Gauge [] = Core "kafka_server_controllerserver_linux_disk_syscr";
    /// System calls for writing by the process of a controller.
    CONTROLLER_DISK_SYSCW: Gauge [] = Core "kafka_server_controllerserver_linux_disk_syscw";
    /// Bytes that the process of a controller has deleted or truncated before they reached a device.
    CONTROLLER_DISK_CANCELLED: Gauge [] = Core "kafka_server_controllerserver_linux_disk_cancelled_write_bytes";
    /// Always 0: there is no garbage collector.
    GARBAGE_COLLECTIONS: Counter ["gc"] = Jvm "jvm_gc_collection_seconds_count", Jvm "jvm_gc_collection_seconds_sum";
    /// Always 0: it has no meaning without a JVM.
    JVM_ONLY: Gauge [] =
        Jvm "jvm_classes_loaded",
        Jvm "jvm_classes_loaded_total".kind(Kind::Counter),
        Jvm "java_lang_classloading_loadedclasscount",
        Jvm "jvm_threads_daemon",
        Jvm "java_lang_threading_daemonthreadcount",
        Jvm "jvm_threads_deadlocked";
}
