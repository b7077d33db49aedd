using System.CommandLine;
using HaAgent.HostSetup.Commands;
using HaAgent.HostSetup.Invitations;
using HaAgent.HostSetup.Local;
using HaAgent.Platform.FileSystem;

namespace HaAgent.HostSetup;

/// <summary>The commands of <c>haagent</c> that set up a host. See docs/start/new-cluster.md.</summary>
internal static class SetupCommandLine
{
    private const int FailureExitCode = 1;
    private const int UsageExitCode = 2;
    private const int MaxTokenLength = 1000;

    /// <summary>Only the Ansible role gives this option, and the hidden ones that depend on it.</summary>
    private static readonly Option<bool> Prepared = new("--prepared") { Hidden = true, Arity = ArgumentArity.Zero };

    public static bool IsCommand(string argument) =>
        argument is "init" or "join" or "token" or "remove-host" or "leave" or "renew" or "rekey";

    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(string[] arguments)
    {
        var root = new Command("haagent") { CreateInit(), CreateJoin(), CreateRemoval(), CreateRenew(), CreateRekey() };
        root.Add(
            Create("token", "Print a token with which one host can join within an hour.", [], (_, plan) =>
                TokenCommand.RunAsync(plan)
            )
        );
        root.Add(
            Create("leave", "Return the server of the last host to the distribution's service.", [], (_, plan) =>
                new LeaveCommand(plan).RunAsync()
            )
        );
        root.Add(new System.CommandLine.Help.HelpOption());
        var parsed = root.Parse(arguments, new() { ResponseFileTokenReplacer = null });
        if (parsed.Errors is [var error, ..])
        {
            // The message may quote a token.
            var message = error.Message.Contains("ha1-", StringComparison.Ordinal)
                ? "Give one token, and only the options that exist."
                : error.Message;
            await Console.Error.WriteLineAsync($"haagent: error: {message}\nTry 'haagent {arguments[0]} --help'.");
            return UsageExitCode;
        }

        return await parsed.InvokeAsync(
            new() { ProcessTerminationTimeout = null, EnableDefaultExceptionHandler = false }
        );
    }

    private static Command CreateInit()
    {
        var cluster = new Argument<string?>("NAME")
        {
            Description = "The name of the cluster.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var (name, address) = (
            CreateNameOption(),
            CreateText("--address", "The address for the cluster, if this host has several.")
        );
        var database = CreateText("--database", "The database and the user to create. The default is app.");
        var adopt = CreateFlag("--adopt", "Take the running server of this host instead of creating one.");
        var server = CreateText("--server", "With --adopt, the server, such as 17/main, if several are running.");
        var replace = CreateFlag(
            "--replace-certificate",
            "With --adopt, replace a certificate that you have installed."
        );
        var recover = CreateFlag("--recover", "Make this host the primary after etcd has lost its quorum for good.");
        var lost = new Option<string[]>("--lost")
        {
            Description = "With --recover, the address of a lost host. Repeat it for each.",
            HelpName = "ADDRESS",
        };
        var oldEtcd = new Option<string>("--old-etcd") { Hidden = true };
        return Create(
            "init",
            "Create a cluster on this host.",
            [cluster, name, address, database, adopt, server, replace, recover, lost, Prepared, oldEtcd],
            (line, plan) =>
            {
                RequireOnlyWith(line, Prepared, oldEtcd);
                RequireOnlyWith(line, adopt, server, replace);
                RequireOnlyWith(line, recover, lost);
                RequireWithout(line, adopt, database);
                RequireWithout(line, recover, adopt, database, name, address);
                string[] addresses = [.. (line.GetValue(lost) ?? []).SelectMany(list => list.Split(','))];
                if (line.GetValue(Prepared))
                {
                    return RunPreparedAsync(new(plan), host =>
                        line.GetValue(oldEtcd) is { } id ? host.RecoverAsync(new(addresses, id)) : host.InitAsync()
                    );
                }

                if (line.GetValue(recover))
                {
                    return new HostRecovery(addresses, plan).RunAsync();
                }

                var given = line.GetValue(cluster)
                    ?? throw new SetupException("Name the cluster, as in 'haagent init shop'.");
                var request = new InitRequest(
                    given,
                    line.GetValue(name),
                    line.GetValue(address),
                    line.GetValue(database)
                )
                {
                    Adopts = line.GetValue(adopt),
                    Server = line.GetValue(server),
                    MayReplaceCertificate = line.GetValue(replace),
                };
                return new InitCommand(request, plan).RunAsync();
            }
        );
    }

    private static Command CreateJoin()
    {
        var (token, name) = (CreateTokenArgument(), CreateNameOption());
        var witness = CreateFlag("--witness", "Run only etcd on this host.");
        var noEtcd = CreateFlag("--no-etcd", "Run only PostgreSQL on this host.");
        var aside = CreateFlag(
            "--set-data-aside",
            "Join although this host has data, which is kept but no longer used."
        );
        var members = new Option<string[]>("--etcd") { Hidden = true };
        return Create(
            "join",
            "Add this host to a cluster. Without a token, continue or repair its join.",
            [token, name, witness, noEtcd, aside, Prepared, members],
            (line, plan) =>
            {
                RequireOnlyWith(line, Prepared, members);
                if (line.GetValue(Prepared))
                {
                    return RunPreparedAsync(
                        new(plan, [.. (line.GetValue(members) ?? []).Select(url => new Uri(url))]),
                        host => host.JoinAsync()
                    );
                }

                RequireWithout(line, witness, noEtcd);
                var request = new JoinRequest(
                    ReadToken(line.GetValue(token)),
                    line.GetValue(name),
                    line.GetValue(witness),
                    !line.GetValue(noEtcd),
                    line.GetValue(aside)
                );
                return new JoinCommand(request, plan).RunAsync();
            }
        );
    }

    private static Command CreateRemoval()
    {
        var name = new Argument<string>("NAME") { Description = "The name of the host." };
        var off = CreateFlag("--switched-off", "Remove another host, which is lost.");
        var noStrict = CreateFlag("--no-strict", "Also turn synchronous_mode_strict off.");
        var local = CreateFlag(
            "--local",
            "Only erase this host's setup, because it cannot reach the cluster or is a copy."
        );
        return Create(
            "remove-host",
            "Remove a host from the cluster. Its data is kept.",
            [name, off, noStrict, local, Prepared],
            (line, plan) =>
            {
                if (line.GetValue(Prepared))
                {
                    return RunPreparedAsync(new(plan), host => host.RemoveAsync(line.GetRequiredValue(name)));
                }

                RequireWithout(line, local, off, noStrict);
                return new HostRemoval(
                    new(line.GetRequiredValue(name), line.GetValue(off), line.GetValue(noStrict), line.GetValue(local)),
                    plan
                ).RunAsync();
            }
        );
    }

    private static Command CreateRenew()
    {
        var names = new Option<string[]>("--add-name")
        {
            Description = "A further name or address by which clients reach the server.",
            HelpName = "NAME",
        };
        return Create(
            "renew",
            "Renew the certificates that are due. A timer runs this command.",
            [names],
            (line, plan) => RenewCommand.RunAsync(line.GetValue(names) ?? [], plan)
        );
    }

    private static Command CreateRekey()
    {
        var (token, finish) = (CreateTokenArgument(), CreateFlag("--finish", "Stop trusting the old CA."));
        return Create(
            "rekey",
            "Replace the cluster's CA, which shuts out the disks of removed hosts.",
            [token, finish],
            (line, plan) => new RekeyCommand(ReadToken(line.GetValue(token)), line.GetValue(finish), plan).RunAsync()
        );
    }

    private static Command Create(
        string name,
        string description,
        Symbol[] symbols,
        Func<ParseResult, SetupPlan, Task> run
    )
    {
        var dryRun = CreateFlag("--dry-run", "Make the checks, and print the steps.");
        var yes = new Option<bool>("--yes", "-y") { Description = "Do not ask for confirmation." };
        var command = new Command(name, description);
        foreach (var argument in symbols.OfType<Argument>())
        {
            // The parser would take a misspelled option for the argument.
            argument.Validators.Add(result =>
            {
                if (result.Tokens is [{ Value: ['-', _, ..] and var option }])
                {
                    result.AddError($"No such option: {option}");
                }
            });
            command.Add(argument);
        }

        symbols.OfType<Option>().Concat([dryRun, yes]).ToList().ForEach(command.Add);
        command.SetAction(
            (line, _) =>
                ExecuteAsync(new(line.GetValue(dryRun), line.GetValue(yes)), IsGiven(line, Prepared), plan =>
                    run(line, plan)
                )
        );
        return command;
    }

    private static async Task<int> ExecuteAsync(SetupPlan plan, bool isPrepared, Func<SetupPlan, Task> run)
    {
        try
        {
            RequireSuitableHost(isPrepared);
            using var exclusive = LockHost();
            await run(plan);
            return 0;
        }
        catch (Exception e) when (SetupException.IsExpected(e))
        {
            await Console.Error.WriteLineAsync($"haagent: error: {e.Message}");
            await Console.Error.WriteLineAsync(
                plan.HasBegun ? "When the cause is removed, run the command again." : "Nothing was changed."
            );
            return FailureExitCode;
        }
    }

    private static async Task RunPreparedAsync(PreparedHost host, Func<PreparedHost, Task> run)
    {
        using (host)
        {
            await run(host);
        }
    }

    private static void RequireSuitableHost(bool isPrepared)
    {
        if (UnixFileSystem.CurrentUserId != SystemUser.Root.Id)
        {
            throw new SetupException("Run this command as root.");
        }

        if (isPrepared)
        {
            return;
        }

        if (
            !Directory.Exists("/run/systemd/system")
            || !File.Exists("/etc/debian_version")
            || !File.Exists("/usr/bin/haagent")
        )
        {
            throw new SetupException(
                "This command needs Debian or Ubuntu with systemd, and the package haagent. Use Ansible, or set up the cluster by hand."
            );
        }

        if (File.Exists("/var/lib/haagent-ansible/host.json"))
        {
            throw new SetupException("Ansible manages this host. Use its playbooks.");
        }
    }

    /// <exception cref="SetupException">Another command is running on this host.</exception>
    private static FileStream LockHost()
    {
        try
        {
            return new(
                "/run/haagent-setup.lock",
                new FileStreamOptions
                {
                    Mode = FileMode.OpenOrCreate,
                    Access = FileAccess.Write,
                    Share = FileShare.None,
                    UnixCreateMode = HostFiles.Private,
                }
            );
        }
        catch (IOException)
        {
            throw new SetupException("Another haagent command is running on this host. Wait until it has ended.");
        }
    }

    private static JoinToken? ReadToken(string? argument)
    {
        var text = argument == "-" ? Console.ReadLine() ?? "" : argument;
        return text is null ? null : JoinToken.Parse(text[..Math.Min(text.Length, MaxTokenLength)]);
    }

    private static void RequireOnlyWith(ParseResult line, Option<bool> flag, params Option[] dependents)
    {
        if (!line.GetValue(flag) && Array.Find(dependents, option => IsGiven(line, option)) is { } given)
        {
            throw new SetupException($"{given.Name} needs {flag.Name}.");
        }
    }

    private static void RequireWithout(ParseResult line, Option<bool> flag, params Option[] excluded)
    {
        if (line.GetValue(flag) && Array.Find(excluded, option => IsGiven(line, option)) is { } given)
        {
            throw new SetupException($"{given.Name} cannot be combined with {flag.Name}.");
        }
    }

    private static bool IsGiven(ParseResult line, Option option) => line.GetResult(option) is { Implicit: false };

    private static Option<bool> CreateFlag(string name, string description) =>
        new(name) { Description = description, Arity = ArgumentArity.Zero };

    private static Option<string?> CreateText(string name, string description) =>
        new(name) { Description = description };

    private static Option<string?> CreateNameOption() =>
        CreateText("--name", "The name of this host in the cluster. The default is its host name.");

    private static Argument<string?> CreateTokenArgument() =>
        new("TOKEN")
        {
            Description = "The token, or - to read it from standard input.",
            Arity = ArgumentArity.ZeroOrOne,
        };
}
