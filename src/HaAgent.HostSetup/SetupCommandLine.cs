using System.CommandLine;
using System.CommandLine.Help;
using HaAgent.HostSetup.Commands;
using HaAgent.HostSetup.Invitations;
using HaAgent.HostSetup.Local;
using static HaAgent.HostSetup.SetupOptions;

namespace HaAgent.HostSetup;

/// <summary>The commands of <c>haagent</c> that set up a host. See docs/start/new-cluster.md.</summary>
internal static class SetupCommandLine
{
    private const int FailureExitCode = 1;
    private const int UsageExitCode = 2;

    public static bool IsCommand(string argument) =>
        argument is "init" or "join" or "token" or "remove-host" or "leave" or "renew" or "rekey";

    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(string[] arguments)
    {
        var line = CreateCommands().Parse(arguments, new() { ResponseFileTokenReplacer = null });
        if ((line.Errors is [var first, ..] ? first.Message : FindConflict(line)) is { } error)
        {
            var message = error.Contains(JoinToken.Prefix, StringComparison.Ordinal)
                ? "Give one token, and only the options that exist."
                : error;
            await Console.Error.WriteLineAsync($"haagent: error: {message}\nTry 'haagent {arguments[0]} --help'.");
            return UsageExitCode;
        }

        return await line.InvokeAsync(
            new() { ProcessTerminationTimeout = null, EnableDefaultExceptionHandler = false }
        );
    }

    private static Command CreateCommands() =>
        new("haagent")
        {
            new HelpOption(),
            Create(
                "init",
                "Create a cluster on this host.",
                [Cluster, Name, Address, Database, Adopt, Server, ReplaceCertificate, Recover, Lost, Prepared, OldEtcd],
                InitAsync
            ),
            Create(
                "join",
                "Add this host to a cluster. Without a token, continue or repair its join.",
                [Token, Name, Witness, NoEtcd, SetDataAside, Prepared, EtcdMembers],
                JoinAsync
            ),
            Create("token", "Print a token with which one host can join within an hour.", [], (_, plan) =>
                TokenCommand.RunAsync(plan)
            ),
            Create(
                "remove-host",
                "Remove a host from the cluster. Its data is kept.",
                [Host, SwitchedOff, NoStrict, SetupOptions.Local, Prepared],
                RemoveAsync
            ),
            Create("leave", "Return the server of the last host to the distribution's service.", [], (_, plan) =>
                new LeaveCommand(plan).RunAsync()
            ),
            Create(
                "renew",
                "Renew the certificates that are due. A timer runs this command.",
                [AddName],
                (line, plan) => RenewCommand.RunAsync(line.GetValue(AddName) ?? [], plan)
            ),
            Create(
                "rekey",
                "Replace the cluster's CA, which shuts out the disks of removed hosts.",
                [Token, Finish],
                (line, plan) => new RekeyCommand(ReadToken(line), Has(line, Finish), plan).RunAsync()
            ),
        };

    private static async Task InitAsync(ParseResult line, SetupPlan plan)
    {
        string[] lost = [.. (line.GetValue(Lost) ?? []).SelectMany(list => list.Split(','))];
        if (Has(line, Prepared))
        {
            using var host = new PreparedHost(plan);
            await (line.GetValue(OldEtcd) is { } id ? host.RecoverAsync(new(lost, id)) : host.InitAsync());
        }
        else if (Has(line, Recover))
        {
            await new HostRecovery(lost, plan).RunAsync();
        }
        else
        {
            var cluster = line.GetValue(Cluster)
                ?? throw new SetupException("Name the cluster, as in 'haagent init demo'.");
            var request = new InitRequest(cluster, line.GetValue(Name), line.GetValue(Address), line.GetValue(Database))
            {
                Adopts = Has(line, Adopt),
                Server = line.GetValue(Server),
                MayReplaceCertificate = Has(line, ReplaceCertificate),
            };
            await new InitCommand(request, plan).RunAsync();
        }
    }

    private static async Task JoinAsync(ParseResult line, SetupPlan plan)
    {
        if (Has(line, Prepared))
        {
            using var host = new PreparedHost(
                plan,
                [.. (line.GetValue(EtcdMembers) ?? []).Select(url => new Uri(url))]
            );
            await host.JoinAsync();
            return;
        }

        var request = new JoinRequest(
            ReadToken(line),
            line.GetValue(Name),
            IsWitness: Has(line, Witness),
            HasEtcd: !Has(line, NoEtcd),
            SetsDataAside: Has(line, SetDataAside)
        );
        await new JoinCommand(request, plan).RunAsync();
    }

    private static async Task RemoveAsync(ParseResult line, SetupPlan plan)
    {
        var name = line.GetRequiredValue(Host);
        if (Has(line, Prepared))
        {
            using var host = new PreparedHost(plan);
            await host.RemoveAsync(name);
            return;
        }

        var request = new RemovalRequest(
            name,
            Has(line, SwitchedOff),
            Has(line, NoStrict),
            Has(line, SetupOptions.Local)
        );
        await new HostRemoval(request, plan).RunAsync();
    }

    private static Command Create(
        string name,
        string description,
        Symbol[] symbols,
        Func<ParseResult, SetupPlan, Task> run
    )
    {
        var command = new Command(name, description);
        symbols.OfType<Argument>().ToList().ForEach(command.Add);
        symbols.OfType<Option>().Concat([DryRun, Yes]).ToList().ForEach(command.Add);
        command.SetAction((line, _) => ExecuteAsync(line, run));
        return command;
    }

    private static async Task<int> ExecuteAsync(ParseResult line, Func<ParseResult, SetupPlan, Task> run)
    {
        var plan = new SetupPlan(Has(line, DryRun), Has(line, Yes));
        try
        {
            using var exclusive = CommandHost.Acquire(Has(line, Prepared));
            await run(line, plan);
            return 0;
        }
        catch (Exception e) when (SetupException.IsExpected(e))
        {
            var state = plan.HasBegun ? "When the cause is removed, run the command again." : "Nothing was changed.";
            await Console.Error.WriteLineAsync($"haagent: error: {e.Message}\n{state}");
            return FailureExitCode;
        }
    }

    private static JoinToken? ReadToken(ParseResult line) =>
        line.GetValue(Token) switch
        {
            null => null,
            "-" => JoinToken.Parse(Console.ReadLine() ?? ""),
            var text => JoinToken.Parse(text),
        };
}
