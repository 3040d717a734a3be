//! Runs load on a server, and measures its latency, CPU time and memory.
#![expect(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "figures are its output"
)]

use std::{error::Error, net::ToSocketAddrs, process::ExitCode, time::Duration};

use ottla_benches::{
    args::Args,
    fetch::Fetching,
    load::{self, Fill, Pace, Plan, Work},
};

const USAGE: &str =
    "load --server HOST:PORT [--server-pid PID] [--topic T] [--partitions 1] [--connections 1]
       [--fetch BYTES_OF_A_PARTITION [--fetch-partitions 1] [--fetch-max BYTES] [--fill-mib 256] [--fill-batch 16384] | --batch 16384 [--value BYTES] [--acks 1|all]]
       [--in-flight 1 | --rate REQUESTS_PER_SECOND]
       [--warm-up 1] [--seconds 5] [--limit-mib 3072]";

/// The default of `fetch.max.bytes` of consumers.
const FETCH_MAX_BYTES: i32 = 50 << 20;

fn main() -> ExitCode {
    match run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            let mut source = error.source();
            while let Some(cause) = source {
                eprintln!("  because: {cause}");
                source = cause.source();
            }
            eprintln!("usage: {USAGE}");
            ExitCode::FAILURE
        }
    }
}

fn run() -> Result<(), Box<dyn Error>> {
    let mut args = Args::from_process()?;
    if args.flag("help") {
        println!("usage: {USAGE}");
        return Ok(());
    }
    let server = args.text("server").ok_or("--server is needed")?;
    let address = server
        .to_socket_addrs()?
        .next()
        .ok_or("the server's name has no address")?;
    let plan = Plan {
        address,
        server_pid: args.value("server-pid")?,
        topic: args
            .text("topic")
            .unwrap_or_else(|| format!("load-{}", std::process::id())),
        partitions: args.value("partitions")?.unwrap_or(1),
        connections: args.value("connections")?.unwrap_or(1),
        work: work(&mut args)?,
        warm_up: seconds(&mut args, "warm-up", 1.0)?,
        duration: seconds(&mut args, "seconds", 5.0)?,
        byte_limit: args.value::<u64>("limit-mib")?.unwrap_or(3072) << 20,
    };
    args.finish()?;
    let figures = load::run(&plan)?;
    if figures.requests == 0 {
        return Err("no request was completed in the measured time".into());
    }
    if figures.bytes >= plan.byte_limit {
        eprintln!("The run has ended at --limit-mib.");
    }
    print!("{figures}");
    Ok(())
}

fn seconds(args: &mut Args, name: &str, default: f64) -> Result<Duration, Box<dyn Error>> {
    let value = args.value(name)?.unwrap_or(default);
    Ok(Duration::try_from_secs_f64(value).map_err(|_| format!("--{name} cannot be {value}"))?)
}

fn work(args: &mut Args) -> Result<Work, Box<dyn Error>> {
    let in_flight = args.value("in-flight")?.unwrap_or(1);
    let rate = args.value("rate")?;
    if in_flight == 0 || rate == Some(0) {
        return Err("--in-flight and --rate must be at least 1".into());
    }
    if let Some(partition_max) = args.value("fetch")? {
        return Ok(Work::Fetch {
            fetching: Fetching {
                partition_max,
                answer_max: args.value("fetch-max")?.unwrap_or(FETCH_MAX_BYTES),
                in_flight,
                partitions: args.value("fetch-partitions")?.unwrap_or(1),
                rate,
            },
            fill: Fill {
                bytes: args.value::<u64>("fill-mib")?.unwrap_or(256) << 20,
                batch: args.value("fill-batch")?.unwrap_or(16 * 1024),
            },
        });
    }
    if rate.is_some() && in_flight > 1 {
        eprintln!("--in-flight has no effect on a producer with --rate.");
    }
    let batch = args.value("batch")?.unwrap_or(16 * 1024);
    Ok(Work::Produce {
        batch,
        value: args
            .value("value")?
            .unwrap_or(if batch < 4096 { 100 } else { 1000 }),
        acks: match args.text("acks").as_deref() {
            None | Some("1") => 1,
            Some("all" | "-1") => -1,
            Some(other) => return Err(format!("--acks cannot be {other}").into()),
        },
        pace: match rate {
            Some(rate) => Pace::Open { rate },
            None => Pace::Closed { in_flight },
        },
    })
}
