using HaAgent.Configuration.Local;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Interaction;
using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Platform.FileSystem;

namespace HaAgent.Ctl.Recovery;

/// <summary>Reads the local node record for a recovery.</summary>
/// <remarks>The file is read because a rebooted agent has no REST API until the DCS is back.</remarks>
internal static class SurvivorRecord
{
    /// <summary>Reads the record. If this cluster has no usable one, warns and returns an empty record.</summary>
    /// <exception cref="CtlException">
    /// This host has no data, the user may not read it, or the record is too new.
    /// </exception>
    public static NodeRecord Read(CtlContext context)
    {
        var configuration = context.Settings.Configuration;
        var directory = ValueParsers.GetText(SettingValues.At(configuration, "postgresql")["data_dir"]) ?? "";
        if (!File.Exists(Path.Join(directory, "global", "pg_control")))
        {
            throw new CtlException(
                $"postgresql.data_dir is '{directory}', which has no readable data. Run this command on the surviving member, as postgres or root."
            );
        }

        var runDirectory = MemberSchema.RunDirectory.Read(configuration) ?? RunDirectoryLocator.SystemDirectory;
        var (path, json) = Find(Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory)), runDirectory);
        return NodeRecordFormat.Read(
            json,
            LocalConfiguration.GetClusterPrefix(configuration, context.ClusterName),
            path
        ) switch
        {
            NodeRecordReading.Found found => found.Record,
            NodeRecordReading.Absent => Warn("does not exist"),
            NodeRecordReading.OfOtherCluster other => Warn($"belongs to the cluster {other.Cluster}"),
            NodeRecordReading.Damaged damaged => Warn($"is damaged ({damaged.Problem.TrimEnd('.')})"),
            NodeRecordReading.TooNew tooNew => throw new CtlException($"{tooNew.Newer.Message}."),
        };

        NodeRecord Warn(string problem)
        {
            context.Terminal.WriteLine(
                $"Warning: the node record {path} {problem}, so only the hosts in --lost are checked. Make sure that you have named all other members."
            );
            return new();
        }
    }

    /// <summary>Returns whether the last known <c>/sync</c> made each commit wait for the member.</summary>
    public static bool WasSynchronous(NodeRecord record, NodeName name)
    {
        // With a quorum above 0, other standbys could acknowledge a commit in place of this one.
        var isAwaited = record.Sync.Quorum == 0 && record.Sync.Voters.Contains(name.Value);
        return (isAwaited || record.Sync.Leader == name) && !record.IsUnverified;
    }

    /// <remarks>This user may have other permissions than the agent, so each possible place is searched.</remarks>
    private static (string Path, string? Json) Find(string dataDirectory, string runDirectory)
    {
        const string Name = NodeRecordFormat.FileName;
        string[] paths =
        [
            SidecarPaths.NextTo(dataDirectory, Name),
            SidecarPaths.InRunDirectory(runDirectory, dataDirectory, Name),
        ];
        try
        {
            return paths.Where(File.Exists).MaxBy(File.GetLastWriteTimeUtc) is { } path
                ? (SidecarPaths.Describe(path, dataDirectory, Name), InputLimit.NodeRecord.ReadFile(path))
                : (SidecarPaths.Describe(paths[0], dataDirectory, Name), DirectoryAttribute.Read(dataDirectory, Name));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CtlException($"Cannot read the node record: {e.Message}");
        }
    }
}
