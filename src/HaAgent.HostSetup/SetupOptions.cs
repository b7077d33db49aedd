using System.CommandLine;

namespace HaAgent.HostSetup;

/// <summary>The arguments and the options of the commands for hosts.</summary>
internal static class SetupOptions
{
    public static readonly Argument<string?> Cluster = Optional("NAME", "The name of the cluster.");
    public static readonly Argument<string?> Token = Optional(
        "TOKEN",
        "The token, or - to read it from standard input."
    );
    public static readonly Argument<string> Host = RejectOptions(
        new Argument<string>("NAME") { Description = "The name of the host." }
    );

    public static readonly Option<bool> DryRun = Flag("--dry-run", "Make the checks, and print the steps.");
    public static readonly Option<bool> Yes = new("--yes", "-y")
    {
        Description = "Do not ask for confirmation.",
        Arity = ArgumentArity.Zero,
    };
    public static readonly Option<string?> Name = Text("--name", "This host's name. The default is its host name.");

    public static readonly Option<string?> Address = Text("--address", "This host's address, if it has several.");
    public static readonly Option<string?> Database = Text(
        "--database",
        "The new database and user. The default is app."
    );
    public static readonly Option<bool> Adopt = Flag("--adopt", "Take the running server instead of creating one.");
    public static readonly Option<string?> Server = Text("--server", "With --adopt, the server, such as 17/main.");
    public static readonly Option<bool> ReplaceCertificate = Flag(
        "--replace-certificate",
        "With --adopt, replace a certificate that you have installed."
    );
    public static readonly Option<bool> Recover = Flag(
        "--recover",
        "Become the primary after etcd has lost its quorum."
    );
    public static readonly Option<string[]> Lost = new("--lost")
    {
        Description = "With --recover, the address of a lost host. Repeat it for each.",
        HelpName = "address",
    };

    public static readonly Option<bool> Witness = Flag("--witness", "Run only etcd on this host.");
    public static readonly Option<bool> NoEtcd = Flag("--no-etcd", "Run only PostgreSQL on this host.");
    public static readonly Option<bool> SetDataAside = Flag(
        "--set-data-aside",
        "Keep this host's data, but do not use it."
    );

    public static readonly Option<bool> SwitchedOff = Flag("--switched-off", "Remove another host, which is lost.");
    public static readonly Option<bool> NoStrict = Flag("--no-strict", "Also turn synchronous_mode_strict off.");
    public static readonly Option<bool> Local = Flag("--local", "Only erase this host, if it is cut off or a copy.");

    public static readonly Option<bool> Finish = Flag("--finish", "Stop trusting the old CA.");
    public static readonly Option<string[]> AddName = new("--add-name")
    {
        Description = "A further name or address by which clients reach the server.",
        HelpName = "name",
    };

    // Only the Ansible role gives these options.
    public static readonly Option<bool> Prepared = new("--prepared") { Hidden = true, Arity = ArgumentArity.Zero };
    public static readonly Option<string[]> EtcdMembers = new("--etcd") { Hidden = true };
    public static readonly Option<string?> OldEtcd = new("--old-etcd") { Hidden = true };

    /// <summary>Each option here needs the flag beside it.</summary>
    private static readonly (Option Option, Option Flag)[] Dependencies =
    [
        (Server, Adopt),
        (ReplaceCertificate, Adopt),
        (Lost, Recover),
        (EtcdMembers, Prepared),
        (OldEtcd, Prepared),
    ];

    private static readonly (Option First, Option Second)[] Conflicts =
    [
        (Database, Adopt),
        (Adopt, Recover),
        (Database, Recover),
        (Name, Recover),
        (Address, Recover),
        (NoEtcd, Witness),
        (SwitchedOff, Local),
        (NoStrict, Local),
    ];

    /// <summary>Returns why the given options do not fit together, or null.</summary>
    public static string? FindConflict(ParseResult line)
    {
        var unmet =
            from pair in Dependencies
            where Has(line, pair.Option) && !Has(line, pair.Flag)
            select $"{pair.Option.Name} needs {pair.Flag.Name}.";
        var clashes =
            from pair in Conflicts
            where Has(line, pair.First) && Has(line, pair.Second)
            select $"{pair.First.Name} cannot be combined with {pair.Second.Name}.";
        return unmet.Concat(clashes).FirstOrDefault();
    }

    public static bool Has(ParseResult line, Option option) => line.GetResult(option) is { Implicit: false };

    private static Option<bool> Flag(string name, string description) =>
        new(name) { Description = description, Arity = ArgumentArity.Zero };

    private static Option<string?> Text(string name, string description) => new(name) { Description = description };

    private static Argument<string?> Optional(string name, string description) =>
        RejectOptions(new Argument<string?>(name) { Description = description, Arity = ArgumentArity.ZeroOrOne });

    /// <summary>The parser would take a misspelled option for the argument.</summary>
    private static Argument<T> RejectOptions<T>(Argument<T> argument)
    {
        argument.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: ['-', _, ..] and var option }])
            {
                result.AddError($"No such option: {option}");
            }
        });
        return argument;
    }
}
