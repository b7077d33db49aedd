using System.Collections.Immutable;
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

    /// <summary>
    /// Applies the configuration. Once a file has changed, the server is reloaded even if a later step fails or the
    /// call is canceled.
    /// </summary>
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

        return await WriteAndReloadAsync(plan, follow, stop);
    }

    private async Task<ApplyResult> WriteAndReloadAsync(ApplyPlan plan, WalSource? follow, CancellationToken stop)
    {
        var (owed, reloaded) = (false, false);
        SqlSession? session = null;
        try
        {
            var canConnect = context.Postmaster.Process is ServerProcess.Running && !plan.Starting;
            (session, var catalog, var silence) = canConnect ? await AskAsync(stop) : (null, null, "");
            var files = await PlanFilesAsync(plan, catalog, follow, stop);
            owed = Write(files) || plan.Force;
            if (!HasPostmaster())
            {
                owed = false;
                return Succeeded(reloaded: false, pending: []);
            }

            LogIfNothingToReload(owed);
            if (session is null)
            {
                reloaded = owed && Reload();
                owed = false;
                return silence.Length == 0 ? Succeeded(reloaded, pending: []) : Failed(reloaded, silence);
            }

            var report = new ConfigurationReport(session, context);
            if (owed)
            {
                await report.BeginAsync();
                reloaded = await ReloadAsync(session, stop);
                owed = false;
                await report.ChangesAsync();
            }

            await report.SaveTakenAsync();
            return Succeeded(reloaded, await report.PendingAsync(files.Parameters));
        }
        catch (Exception e)
            when (e is NpgsqlException or IOException or UnauthorizedAccessException or TimeoutException)
        {
            return Failed(reloaded, e is NpgsqlException sqlError ? SqlErrors.Describe(sqlError) : e.Message);
        }
        finally
        {
            if (owed)
            {
                // The next call will find the files unchanged, so the server must be reloaded now.
                Reload();
            }

            if (session is not null)
            {
                await session.DisposeAsync();
            }
        }
    }

    private async Task<FilePlan> PlanFilesAsync(
        ApplyPlan plan,
        ParameterCatalog? catalog,
        WalSource? follow,
        CancellationToken stop
    )
    {
        var binary = await context.Binary.AskAsync(stop);
        catalog ??= await knowledge.OfInstalledAsync(stop);
        return await planner.MakeAsync(binary, catalog, plan.IsPrimary, follow, stop);
    }

    private void LogIfNothingToReload(bool owed)
    {
        if (context.IsFirstComparison() && !owed)
        {
            PgLog.NothingToReload(context.Log);
        }
    }

    /// <summary>
    /// Opens a session and reads the parameter catalog. A failure is returned instead of thrown, because the files must
    /// be written in either case.
    /// </summary>
    private async Task<(SqlSession? Session, ParameterCatalog? Catalog, string Silence)> AskAsync(
        CancellationToken stop
    )
    {
        SqlSession? session = null;
        string silence;
        try
        {
            session = await context.ConnectAsync(SqlWithin, stop);
            return (session, await knowledge.OfRunningAsync(session), "");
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
            await session.DisposeAsync();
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
    /// Sends SIGHUP and waits until the session's backend has reread the files, so that <c>pg_settings</c> is up to
    /// date.
    /// </summary>
    private async Task<bool> ReloadAsync(SqlSession session, CancellationToken stop)
    {
        var before = await LoadedAtAsync(session);
        if (!Reload())
        {
            return false;
        }

        var until = context.Now + ReloadSeenWithin;
        while (context.Now < until && await LoadedAtAsync(session) <= before)
        {
            await Task.Delay(LookEvery, context.Clock, stop);
        }

        return true;
    }

    private bool Reload()
    {
        PgLog.Reloading(context.Log);
        return context.Postmaster.Signal(PidFd.SigHup);
    }

    private static async Task<double> LoadedAtAsync(SqlSession session) =>
        (await session.QueryAsync(PostgresQueries.ConfigurationLoadedAt)) is [[double at]] ? at : 0;

    private static ApplyResult Succeeded(bool reloaded, ImmutableArray<PendingParameter> pending) =>
        new(Done: true, reloaded, pending, Detail: "");

    private ApplyResult Failed(bool reloaded, string detail)
    {
        PgLog.StepFailed(context.Log, "applying the configuration", detail);
        return new ApplyResult(Done: false, reloaded, PendingRestart: [], detail);
    }
}
