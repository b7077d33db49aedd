using System.Collections.Immutable;
using HaAgent.Platform.Linux;

namespace HaAgent.Postgres.Configuration.Settings;

/// <summary>The rules that a new cluster gets in place of initdb's, which trust every local connection.</summary>
internal static class InitialHba
{
    /// <summary>The first line of the file. It reaches the replicas with their base backup.</summary>
    public const string Header =
        "# Created by HaAgent. Keep this line: it makes the agent use the Unix socket if the superuser has no password.";

    private const string MapName = "haagent";

    /// <summary>The last rules of the file. Unlike scram-sha-256, md5 accepts both kinds of stored password.</summary>
    public static readonly ImmutableArray<string> PasswordRules =
    [
        "local all,replication all md5",
        "host all,replication all 127.0.0.1/32 md5",
        "host all,replication all ::1/128 md5",
    ];

    /// <summary>Returns whether <c>bootstrap.initdb</c> chooses the method for a type of connection.</summary>
    /// <param name="type"><c>local</c> or <c>host</c>.</param>
    public static bool IsMethodChosen(PostgresOptions options, string type) =>
        options.InitDbArguments.Any(argument =>
            argument.Split('=')[0] is var name && (name == "--auth" || name == $"--auth-{type}")
        );

    /// <summary>Returns the rule that admits the agent's operating system user as the superuser.</summary>
    public static string GetPeerRule(PostgresOptions options) =>
        $"local all,replication {QuoteSuperuser(options)} peer" + (NeedsMap(options) ? $" map={MapName}" : "");

    /// <summary>Returns the line of <c>pg_ident.conf</c> on which the member's <c>pg_hba.conf</c> depends.</summary>
    /// <returns>Null unless the file has the rule of <see cref="GetPeerRule"/>, and that rule needs a map.</returns>
    public static string? FindIdentLine(PostgresOptions options) =>
        NeedsMap(options) && ReadLines(options).Contains(GetPeerRule(options))
            ? $"{MapName} {Quote(Environment.UserName)} {QuoteSuperuser(options)}"
            : null;

    /// <summary>Returns whether the agent has created the member's <c>pg_hba.conf</c> from these rules.</summary>
    public static bool IsInUse(PostgresOptions options) => ReadLines(options).Contains(Header);

    public static string QuoteSuperuser(PostgresOptions options) =>
        Quote(options.Superuser.Username ?? Environment.UserName);

    public static bool NeedsMap(PostgresOptions options) =>
        options.Superuser.Username is { } name && name != Environment.UserName;

    private static string Quote(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    private static string[] ReadLines(PostgresOptions options) =>
        OptionalRead.Text(Path.Combine(options.ConfigDirectory, "pg_hba.conf"))?.Split('\n') ?? [];
}
