using HaAgent.Core.Server;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Sql;
using Npgsql;

namespace HaAgent.Postgres.Rejoin;

/// <summary>Checks, before <c>pg_rewind</c> begins, for problems that would stop it after it has begun to change files.</summary>
/// <remarks>
/// After such a failure only a new copy helps. <c>pg_rewind</c> reads every file of the leader and overwrites the file with the same name here.
/// It also creates links to the leader's tablespaces, without checking what is in the folder.
/// </remarks>
internal sealed class RewindPreparation(ServerContext context)
{
    /// <summary>Each file is opened: 200000 of them took 7 s, and a disk that has not read them lately needs longer.</summary>
    private static readonly TimeSpan Within = TimeSpan.FromMinutes(2);

    /// <summary>Where PostgreSQL raises it. A file without permission has the same code, and the text may be translated.</summary>
    private const string RefusesFunction = "aclcheck_error";

    private readonly Dictionary<string, UnixFileMode> _modes = [];

    /// <param name="isRemote">It is no member, so it does not publish whether it has made its first checkpoint.</param>
    /// <returns>The problem; null: none was found.</returns>
    public async Task<RewindResult?> FindObstacleAsync(UpstreamAddress leader, bool isRemote, CancellationToken stop)
    {
        try
        {
            var session = await SqlSession
                .OpenAsync(context.Connections.ForRewind(leader), context.Clock, Within, stop)
                .ConfigureAwait(false);
            await using (session.ConfigureAwait(false))
            {
                await session.ExecuteAsync("SET statement_timeout = 0").ConfigureAwait(false); // the session has a deadline
                if (isRemote && await EnsureCheckpointAsync(session).ConfigureAwait(false) is { } problem)
                {
                    return new(RewindOutcome.NotBegun, problem);
                }

                var tablespaces = await session.QueryAsync(PostgresQueries.TablespacesToRewind).ConfigureAwait(false);
                var files = await session.QueryAsync(PostgresQueries.FilesToRewind).ConfigureAwait(false);
                return tablespaces
                    .Select(row =>
                        PrepareTablespace((string)row[0]!, (string)row[1]!, ((string?)row[2] ?? "").Split('/'))
                    )
                    .Concat(files.Select(row => MakeWritable((string)row[0]!)))
                    .FirstOrDefault(found => found is not null);
            }
        }
        catch (PostgresException e)
            when (e is { SqlState: PostgresErrorCodes.InsufficientPrivilege, Routine: RefusesFunction })
        {
            return null; // pg_rewind needs the same functions, and reports the error before it changes anything
        }
        catch (PostgresException e) when (IsAboutAFile(e.SqlState))
        {
            return new(
                RewindOutcome.NotPossible,
                $"the leader cannot read all files of its data directory, and pg_rewind has to copy them: {SqlErrors.Describe(e)}"
            );
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            return new(
                RewindOutcome.NotBegun,
                $"the leader did not tell its files: {(e is PostgresException refusal ? SqlErrors.Describe(refusal) : e.Message)}"
            );
        }
    }

    /// <summary>Gives the files back the modes that they had.</summary>
    public void PutModesBack()
    {
        foreach (var (path, mode) in _modes.Where(changed => File.Exists(changed.Key)))
        {
            File.SetUnixFileMode(path, mode);
        }

        _modes.Clear();
    }

    /// <summary>Before version 16, <c>pg_rewind</c> finds nothing to do until the source has a checkpoint on its new timeline. A superuser may ask for one.</summary>
    /// <returns>Why there is none; null: there is one now.</returns>
    private static async Task<string?> EnsureCheckpointAsync(SqlSession source)
    {
        if (await source.QueryAsync(PostgresQueries.LacksFirstCheckpoint).ConfigureAwait(false) is not [[true]])
        {
            return null;
        }

        if (await source.QueryAsync(PostgresQueries.IsSuperuser).ConfigureAwait(false) is not [[true]])
        {
            return "the remote primary has made no checkpoint since its promotion. Wait for it, or run CHECKPOINT there";
        }

        try
        {
            await source.ExecuteAsync("CHECKPOINT").ConfigureAwait(false);
            return null;
        }
        catch (PostgresException e)
        {
            // Its code is the same as for a file that cannot be read. But this may pass, so the data directory must not be given up.
            return $"the checkpoint of the remote primary has failed. Its log says why ({SqlErrors.Describe(e)})";
        }
    }

    /// <summary>Whether PostgreSQL could not open or read a file. It has no code of its own for some reasons, such as a socket: those are internal errors.</summary>
    /// <remarks>
    /// Every other refusal may be temporary: too many clients, a server that is still starting, a password that is not changed everywhere yet.
    /// The data directory must not be given up because of that.
    /// </remarks>
    private static bool IsAboutAFile(string code) =>
        code
            is PostgresErrorCodes.InsufficientPrivilege
                or PostgresErrorCodes.WrongObjectType
                or PostgresErrorCodes.InternalError
        || code.StartsWith("58", StringComparison.Ordinal);

    /// <summary>The folder of a tablespace that this server lacks is created, as pg_basebackup creates it.</summary>
    /// <param name="entries">
    /// The leader's entries in it. pg_rewind copies all of them, and fails if one of the names exists here already. Other entries here stay.
    /// </param>
    private RewindResult? PrepareTablespace(string oid, string location, string[] entries)
    {
        if (
            !Path.IsPathRooted(location)
            || new DirectoryInfo(Path.Combine(context.DataDirectory, "pg_tblspc", oid)).LinkTarget is not null
        )
        {
            return null; // it lies in the data directory, or is here already
        }

        try
        {
            UnixFile.CreateFolders(location);
            return
                entries
                    .Select(name => Path.Combine(location, name))
                    .FirstOrDefault(path => path != location && Path.Exists(path))
                    is { } found
                ? new(
                    RewindOutcome.NotPossible,
                    $"the leader has a tablespace in {location}, and there is {found} here, where pg_rewind would write"
                )
                : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Nothing has changed yet, and an operator can create the folder. So this is tried again.
            return new(
                RewindOutcome.NotBegun,
                $"the leader has a tablespace in {location}. Create that folder here and give it to the user of PostgreSQL ({e.Message})"
            );
        }
    }

    /// <summary>A certificate's key is often read-only, even for its owner.</summary>
    private RewindResult? MakeWritable(string name)
    {
        var path = Path.Combine(context.DataDirectory, name);
        if (!File.Exists(path) || UnixFile.MayWrite(path))
        {
            return null;
        }

        if (UnixFile.Stat(path) is not var (owner, mode) || owner != UnixFile.CurrentUser)
        {
            return new(
                RewindOutcome.NotPossible,
                $"pg_rewind would have to write over {path}, which belongs to another user. Keep it outside of the data directory"
            );
        }

        _modes[path] = mode;
        File.SetUnixFileMode(path, mode | UnixFileMode.UserWrite);
        return null;
    }
}
