using HaAgent.Postgres.Control;
using HaAgent.Postgres.Parameters;
using HaAgent.Postgres.Runtime;

namespace HaAgent.Postgres.Operations;

/// <summary>Finds out whether a cluster that starts from a backup would write to the archive of its source.</summary>
/// <remarks>See docs/adr/0078-foreign-timelines.md.</remarks>
internal sealed class SourceArchiveCheck(ServerContext context)
{
    /// <summary>Runs the check. The agent must not have replaced the backup's configuration files yet.</summary>
    public async Task<bool> IsSharedAsync(CancellationToken cancellationToken)
    {
        // ALTER SYSTEM on the source overrides whatever is configured here.
        var altered = ConfReader.Read(PostgresConfFile.GetAutoConfPath(context.DataDirectory));
        if (altered.Exists(setting => setting is { Name: "archive_command" or "archive_library", Value.Length: > 0 }))
        {
            return true;
        }

        // Without the settings of haagent.backup, the tool uses the repository that archive_command writes to.
        var tool = new BackupTool(context, settings: []);
        return tool.UsesPgBackRest
            ? await tool.MayHaveWalAsync(PgControlFile.Read(context.DataDirectory).SystemIdentifier, cancellationToken)
            : MayEqualSourceValue("archive_command") || MayEqualSourceValue("archive_library");
    }

    private bool MayEqualSourceValue(string parameter)
    {
        var value = context.Configuration.GetParameters(isPrimary: true).GetValueOrDefault(parameter)
            ?? context.ReadConfFiles().FindEffective(parameter)?.Value;

        // If the source keeps its configuration outside the data directory, the backup has at most the agent's copy.
        var path = Path.Combine(context.DataDirectory, context.Configuration.ConfigBaseName + ".conf");
        var sourceFile = Array.Find([path, path + ".backup"], File.Exists);
        return !string.IsNullOrEmpty(value)
            && (sourceFile is null || ConfReader.Read(sourceFile).FindEffective(parameter)?.Value == value);
    }
}
