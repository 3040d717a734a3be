use super::*;
use crate::java::remedies::SEE_HELP;

const PAYLOAD: Group = Group::exclusive().required();
const FLAT: Program = Program::new("flat", "").arguments(&[
    option("--size", "").of(Type::Long).group(PAYLOAD),
    flag("--monotonic", "").short("-m").group(PAYLOAD),
    option("--rate", "").short("-r").of(Type::Double),
    option("--acks", "")
        .of(Type::Integer)
        .choices(&["0", "1", "-1"])
        .default("-1"),
    option("--properties", "").count(Count::AtLeastOne),
    option("--prefix", ""),
    OUTPUT,
]);
const NESTED: Program = Program::new("nested", "")
    .arguments(&[option("--server", "").required(), OUTPUT])
    .commands(&[
        Command::new("describe", "", &[positional("name", Count::Any, "")]),
        Command::new("delete", "", &[list("--id", "")]),
        Command::new("destroy", "", &[]).extension(),
    ]);

fn parse(program: &Program, line: &str) -> Result<Matches, Stop> {
    let words: Vec<_> = line.split_whitespace().map(str::to_owned).collect();
    program.try_parse(&words)
}

fn mistake(program: &Program, line: &str) -> Mistake {
    match parse(program, line) {
        Err(Stop::Mistake(mistake)) => mistake,
        other => panic!("{line}: {other:?}"),
    }
}

#[test]
fn values_are_typed_and_have_defaults() -> Result<(), Stop> {
    let matches = parse(&FLAT, "--si -5 --prop x --prop a=1 b=2 -r1.5e1d")?;
    assert_eq!(matches.long("--size"), Some(-5));
    assert_eq!(matches.double("--rate"), Some(15.0));
    assert_eq!(matches.values("--properties"), ["a=1", "b=2"]);
    assert_eq!(matches.integer("--acks"), Some(-1));
    assert!(!matches.has("--acks"));
    Ok(())
}

#[test]
fn mistakes_have_the_messages_of_argparse4j() {
    for (line, message) in [
        ("", "one of the arguments --size --monotonic/-m is required"),
        (
            "-m --size 1",
            "argument --size: not allowed with argument --monotonic/-m",
        ),
        (
            "--acks 2",
            "argument --acks: invalid choice: '2' (choose from {0,1,-1})",
        ),
        (
            "--size x",
            "argument --size: could not convert 'x' to Long (For input string: \"x\")",
        ),
        ("--rate -1.5", "argument --rate/-r: expected one argument"),
        (
            "--pr x",
            "ambiguous option: --pr could match --prefix, --properties",
        ),
        ("-m a --b", "unrecognized arguments: 'a --b'"),
        ("--out json", "unrecognized arguments: '--out'"),
    ] {
        assert_eq!(mistake(&FLAT, line).message, message);
    }
    assert_eq!(mistake(&FLAT, "--szie 1").suggestions, ["--size"]);
}

#[test]
fn sub_commands_follow_the_options_of_the_program() -> Result<(), Stop> {
    let matches = parse(&NESTED, "--server s des a --output json -- -b")?;
    assert_eq!(matches.command, "describe");
    assert_eq!(matches.values("name"), ["a", "-b"]);
    assert_eq!(matches.value("--output"), Some("json"));
    assert_eq!(parse(&NESTED, "--server s destroy")?.command, "destroy");
    assert!(matches!(
        parse(&NESTED, "delete -h"),
        Err(Stop::Help(Some(_)))
    ));
    assert_eq!(
        mistake(&NESTED, "delete").message,
        "argument --server is required"
    );
    assert_eq!(
        mistake(&NESTED, "de").message,
        "ambiguous command: de could match delete, describe"
    );
    Ok(())
}

#[test]
fn a_terminal_gets_one_error_and_a_remedy() {
    const PROGRAM: Program = Program::new("tool", "A tool.")
        .arguments(&[option("--server", "The server.")])
        .commands(&[Command::new("describe", "Describe.", &[])]);
    for (line, remedy) in [
        ("descibe", "Did you mean describe?"),
        ("describe --server a", "Put --server before `describe`."),
        ("describe more", SEE_HELP),
    ] {
        let (io, captured) = crate::io::Io::captured(b"");
        let words: Vec<_> = line.split(' ').map(str::to_owned).collect();
        let parsed = PROGRAM.parse(&words, &io.out, &io.err.with_terminal(true));
        assert_eq!(parsed.err(), Some(1));
        assert_eq!(captured.err().lines().skip(1).collect::<Vec<_>>(), [remedy]);
    }
}
