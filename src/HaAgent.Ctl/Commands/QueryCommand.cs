using System.Diagnostics;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Interaction;
using HaAgent.Ctl.Members;
using HaAgent.Ctl.Output;
using HaAgent.Ctl.Sql;
using HaAgent.Diagnostics.Members;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;

namespace HaAgent.Ctl.Commands;

/// <summary><c>query</c>: runs SQL on a member's PostgreSQL server.</summary>
internal sealed class QueryCommand : CtlCommand
{
    /// <summary>As in <c>patronictl</c>, <c>-f</c> is the file here, and the format is not validated.</summary>
    private static readonly OptionSpec Format = new(
        ["--format"],
        OptionKind.Text,
        "Output format: pretty, tsv (the default), json or yaml.",
        "FORMAT"
    );

    private static readonly OptionSpec File = new(
        ["--file", "-f"],
        OptionKind.Text,
        "Read the SQL from this file. Use - for stdin.",
        "FILE"
    );

    private static readonly OptionSpec Command = new(["--command", "-c"], OptionKind.Text, "The SQL to run.", "SQL");

    private static readonly OptionSpec Password = new(["--password"], OptionKind.Flag, "Prompt for the password.");

    private static readonly OptionSpec User = new(
        ["--username", "-U"],
        OptionKind.Text,
        "The role to connect as.",
        "NAME"
    );

    private static readonly OptionSpec Database = new(
        ["--dbname", "-d"],
        OptionKind.Text,
        "The database to connect to.",
        "NAME"
    );

    private static readonly OptionSpec Delimiter = new(
        ["--delimiter"],
        OptionKind.Text,
        "Column delimiter for the tsv format."
    );

    public override CommandSpec Spec { get; } =
        new(
            "query",
            "Run SQL on a member (default: the leader).",
            [CommonOptions.OptionalCluster],
            [
                CommonOptions.Group,
                Format,
                File,
                Command,
                Password,
                User,
                Database,
                CommonOptions.Refresh,
                CommonOptions.Watch,
                CommonOptions.Role,
                CommonOptions.Member,
                Delimiter,
                CommonOptions.Help,
            ]
        )
        {
            Topic = CommandTopic.Inspection,
            Details =
            [
                "The command connects to the member's host and port. It honors environment variables such as PGUSER, "
                    + "PGPASSWORD and PGSSLMODE, and the password file.",
                "Without -U and PGUSER, it logs in to the configured cluster as postgresql.authentication.superuser, "
                    + "except under the name patronictl.",
            ],
            Examples =
            [
                new CommandExample("query demo -U postgres -c \"select now()\"", "Run a statement on the leader."),
                new CommandExample(
                    "query demo -r replica -U postgres --format json -f report.sql",
                    "Run a file on a replica."
                ),
            ],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context)
    {
        var (role, member) = MemberSelection.GetRoleOrMember(args);
        if (role is null && member is null)
        {
            role = "leader";
        }

        if (args.Has(File) == args.Has(Command))
        {
            throw new CtlException(
                args.Has(File)
                    ? "--file and --command are mutually exclusive options"
                    : "You need to specify either --command or --file"
            );
        }

        var password = args.Has(Password) ? await context.Prompts.AskSecretAsync("Password") : null;
        var cluster = await context.Dcs.ReadAsync();
        var sql = args.GetText(Command) ?? await InputFile.ReadAsync(context, args.GetText(File)!, InputLimit.Sql);

        // Like patronictl, choose the member only once, even if the query is repeated.
        var target = FindTarget(args, cluster, role, member, password) is { } found
            ? SuperuserLogin.Apply(found, context)
            : null;

        await WatchLoop.RepeatAsync(context, args, PrintAsync);

        async Task PrintAsync()
        {
            var result = target is null
                ? new QueryOutcome.WrongRole()
                : await context.Sql.QueryAsync(target, sql, context.Cancellation);
            Print(args, context, result, FormatNoConnection(role, member));
        }
    }

    /// <param name="noConnection">The error message if no server has the requested role.</param>
    private static void Print(ParsedArguments args, CtlContext context, QueryOutcome result, string noConnection)
    {
        var output = new QueryOutput(
            OutputFormats.ParseLeniently(args.GetText(Format)),
            args.GetText(Delimiter) ?? "\t"
        );
        // The failure messages use patronictl's wording, which says "SQLSTATE" even for a connection error.
        var text = result switch
        {
            QueryOutcome.Rows rows => output.Render(rows),
            QueryOutcome.WrongRole => output.RenderFailure(context.FormatCurrentTime(), noConnection),
            QueryOutcome.Failed(var reason) => output.RenderFailure(
                context.FormatCurrentTime(),
                $"ERROR, SQLSTATE: {reason}"
            ),
        };
        context.Terminal.Out.Write(text);
        if (result is not QueryOutcome.Rows)
        {
            // The row has only the SQLSTATE, and in JSON and YAML not even that.
            var error = result is QueryOutcome.Failed failed ? failed.Message : noConnection;
            context.MarkFailed(PrintableText.Escape(error));
        }
    }

    private static string FormatNoConnection(string? role, string? member) =>
        member is null
            ? $"No connection to role '{role}' is available"
            : $"No connection to member {member} is available";

    /// <summary>Returns the connection parameters, or null if no member matches or the member has no address.</summary>
    private static SqlTarget? FindTarget(
        ParsedArguments args,
        ClusterState cluster,
        string? role,
        string? member,
        string? password
    )
    {
        var chosen = MemberSelection.FindMatching(cluster, role, member).FirstOrDefault();
        return chosen is null || MemberAddress.From(chosen) is not { } address
            ? null
            : new SqlTarget(
                address.Host,
                address.Port,
                args.GetText(User),
                password,
                args.GetText(Database),
                GetExpectedRecoveryState(role)
            );
    }

    /// <summary>
    /// Returns the value that <c>pg_is_in_recovery()</c> must return for the role, or null if either value is
    /// acceptable. The role is verified on the server because the member key in the DCS may be out of date.
    /// </summary>
    private static bool? GetExpectedRecoveryState(string? role) =>
        role switch
        {
            null or "leader" or "any" => null,
            "primary" => false,
            "standby-leader" or "replica" or "standby" => true,
            _ => throw new UnreachableException(),
        };
}
