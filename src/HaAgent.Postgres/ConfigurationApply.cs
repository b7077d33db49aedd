using HaAgent.Core.Server;
using HaAgent.Guard;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Sql;
using Npgsql;

namespace HaAgent.Postgres;

/// <summary>
/// Applies a server's configuration: writes the files, reloads, and reports what needs a restart.
/// </summary>
internal sealed class ConfigurationApply(ServerContext context, ParameterKnowledge knowledge, FilePlanner planner)
{
    private static readonly TimeSpan SqlWithin = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ReloadSeenWithin = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(20);

    /// <summary>Once a file was changed, the server is told to reload, even after a failure or when <paramref name="stop"/> is signalled.</summary>
    public async Task<ApplyResult> RunAsync(ApplyPlan plan, CancellationToken stop)
    {
        WalSource? follow;
        try
        {
            follow = plan.IsPrimary ? null : WalSource.Of(plan.Follow);
        }
        catch (FormatException e)
        {
            return Failed(reloaded: false, e.Message);
        }

        if (plan.Force)
        {
            planner.Forget();
        }

        var (owed, reloaded) = (false, false);
        SqlSession? session = null;
        try
        {
            (session, var catalog, var silence) =
                context.Postmaster.Process is ServerProcess.Running && !plan.Starting
                    ? await AskAsync(stop).ConfigureAwait(false)
                    : (null, null, "");
            var files = await planner
                .MakeAsync(
                    await context.Binary.AskAsync(stop).ConfigureAwait(false),
                    catalog ?? await knowledge.OfInstalledAsync(stop).ConfigureAwait(false),
                    plan.IsPrimary,
                    follow,
                    stop
                )
                .ConfigureAwait(false);
            owed = Write(files) || plan.Force;
            if (!HasPostmaster())
            {
                owed = false;
                return new(true, false, [], "");
            }

            if (context.IsFirstComparison() && !owed)
            {
                PgLog.NothingToReload(context.Log);
            }

            if (session is null)
            {
                reloaded = owed && Reload();
                owed = false;
                return silence.Length == 0 ? new(true, reloaded, [], "") : Failed(reloaded, silence);
            }

            var report = new ConfigurationReport(session, context);
            if (owed)
            {
                await report.BeginAsync().ConfigureAwait(false);
                reloaded = await ReloadAsync(session, stop).ConfigureAwait(false);
                owed = false;
                await report.ChangesAsync().ConfigureAwait(false);
            }

            await report.SaveTakenAsync().ConfigureAwait(false);
            return new(true, reloaded, await report.PendingAsync(files.Parameters).ConfigureAwait(false), "");
        }
        catch (NpgsqlException e)
        {
            return Failed(reloaded, SqlErrors.Describe(e));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or TimeoutException)
        {
            return Failed(reloaded, e.Message);
        }
        finally
        {
            if (owed)
            {
                // The files are written, and the next call will find no difference. So the server must reload now.
                Reload();
            }

            if (session is not null)
            {
                await session.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    /// <summary>A session and the server's parameters, or the reason why there are none. The files are written in either case.</summary>
    private async Task<(SqlSession? Session, ParameterCatalog? Catalog, string Silence)> AskAsync(
        CancellationToken stop
    )
    {
        SqlSession? session = null;
        string silence;
        try
        {
            session = await context.ConnectAsync(SqlWithin, stop).ConfigureAwait(false);
            return (session, await knowledge.OfRunningAsync(session).ConfigureAwait(false), "");
        }
        catch (NpgsqlException e)
        {
            silence = SqlErrors.Describe(e);
        }
        catch (TimeoutException e)
        {
            silence = e.Message;
        }

        if (session is not null)
        {
            await session.DisposeAsync().ConfigureAwait(false);
        }

        return (null, null, silence);
    }

    /// <summary>Waits for a spawn in progress: that postmaster may have read old files and needs a SIGHUP.</summary>
    private bool HasPostmaster()
    {
        lock (context.SpawnGate)
        {
            return context.Postmaster.Process is ServerProcess.Running;
        }
    }

    private bool Write(FilePlan files)
    {
        var changed = context.Files.Write(files, context.Warn);
        if (!files.IsPrimary)
        {
            context.Files.WriteSignals(asPrimary: false);
        }

        return changed;
    }

    /// <summary>
    /// Sends SIGHUP and waits until a backend (that of our session) has read the files again. From then on pg_settings is up to date.
    /// </summary>
    private async Task<bool> ReloadAsync(SqlSession session, CancellationToken stop)
    {
        var before = await LoadedAtAsync(session).ConfigureAwait(false);
        if (!Reload())
        {
            return false;
        }

        var until = context.Now + ReloadSeenWithin;
        while (context.Now < until && await LoadedAtAsync(session).ConfigureAwait(false) <= before)
        {
            await Task.Delay(LookEvery, context.Clock, stop).ConfigureAwait(false);
        }

        return true;
    }

    private bool Reload()
    {
        PgLog.Reloading(context.Log);
        return context.Postmaster.Signal(PidFd.SigHup);
    }

    private static async Task<double> LoadedAtAsync(SqlSession session) =>
        (await session.QueryAsync(PostgresQueries.ConfigurationLoadedAt).ConfigureAwait(false)) is [[double at]]
            ? at
            : 0;

    private ApplyResult Failed(bool reloaded, string detail)
    {
        PgLog.StepFailed(context.Log, "applying the configuration", detail);
        return new(false, reloaded, [], detail);
    }
}
