using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Sql;

namespace HaAgent.Postgres.Rejoin;

/// <summary>Gives the superuser of a restored cluster the configured password. The backup has that of its own time.</summary>
/// <remarks>
/// A stand-alone backend asks nobody for a password and lets no client in. So <c>pg_hba.conf</c> needs not be opened for a moment, as Patroni does.
/// A server that was copied without a recovery of its own replays its WAL here.
/// </remarks>
internal static class SuperuserPassword
{
    private static readonly TimeSpan Within = TimeSpan.FromHours(12);

    /// <param name="hasReplayed">Its WAL was replayed already. Else that is done here, also where no password is configured: the first start has little time for it.</param>
    /// <returns>What failed; null when done.</returns>
    public static async Task<string?> SetAsync(
        ServerContext context,
        FilePlan plan,
        bool hasReplayed,
        CancellationToken stop
    )
    {
        var user = context.Options.Superuser;
        var hasPassword = user is { Username: not null, Password: not null };
        if (hasReplayed && !hasPassword)
        {
            return null;
        }

        // The statement holds the password, so nothing may log it.
        List<string> arguments = ["--single", "-j", "-D", context.DataDirectory];
        foreach (
            var setting in (string[])
                [
                    "config_file=" + context.Files.ConfPath(plan.Configuration),
                    "data_directory=" + context.DataDirectory,
                    "lc_messages=C",
                    "log_destination=stderr",
                    "logging_collector=off",
                    "log_statement=none",
                    "log_min_duration_statement=-1",
                    "log_min_error_statement=panic",
                    "log_error_verbosity=terse",
                    "synchronous_commit=local",
                    "standard_conforming_strings=on",
                ]
        )
        {
            arguments.AddRange(["-c", setting]);
        }

        var command = new Command(plan.Configuration.Tool("postgres"), [.. arguments, "template1"])
        {
            Environment = context.EnvironmentForServer(),
            Input = hasPassword ? PostgresQueries.EnsureRole(user, "SUPERUSER LOGIN") + ";\n\n" : "",
        };
        var result = await context.Runner.RunAsync(command, Within, stop).ConfigureAwait(false);
        await context.Postmaster.Exited.ConfigureAwait(false);
        return result.Succeeded && !result.Error.Contains("ERROR:", StringComparison.Ordinal)
            ? null
            : $"the restored server could not replay its WAL, or could not give the superuser '{user.Username}' its password: {result.Complaint}";
    }
}
