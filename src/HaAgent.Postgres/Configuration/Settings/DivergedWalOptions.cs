using System.Text.Json.Nodes;
using HaAgent.Model.Settings;
using HaAgent.Platform.FileSystem;

namespace HaAgent.Postgres.Configuration.Settings;

/// <summary>
/// The section <c>haagent.diverged_wal</c> of the local configuration. It controls how WAL that the leader lacks is
/// saved before a rewind or a removal of the data directory.
/// </summary>
/// <param name="Directory"><c>dir</c>, an absolute path. Null selects the default location.</param>
/// <param name="MaxSize"><c>max_size</c>, the limit in bytes on all saved WAL. Zero disables saving.</param>
/// <param name="MaxAge"><c>max_age</c>, after which saved WAL is deleted.</param>
/// <param name="IsRequired">
/// <c>required</c>: whether an incomplete save postpones the rewind or removal. If null, it does so unless the leader
/// has every acknowledged commit.
/// </param>
internal sealed record DivergedWalOptions(string? Directory, long MaxSize, TimeSpan MaxAge, bool? IsRequired)
{
    public static DivergedWalOptions Default { get; } = Read([], dataDirectory: "");

    /// <exception cref="ConfigurationException">A setting is invalid.</exception>
    public static DivergedWalOptions Read(JsonObject root, string dataDirectory)
    {
        var options = new DivergedWalOptions(
            DivergedWalSchema.Directory.Read(root),
            DivergedWalSchema.MaxSize.Read(root),
            DivergedWalSchema.MaxAge.Read(root),
            DivergedWalSchema.IsRequired.Read(root)
        );
        if (options.Directory is { } directory && UnixFileSystem.IsWithin(directory, dataDirectory))
        {
            throw DivergedWalSchema.Directory.CreateError(
                root,
                "is inside postgresql.data_dir, where a rewind deletes it. Move it out."
            );
        }

        return options.IsRequired == true && options.MaxSize == 0
            ? throw DivergedWalSchema.IsRequired.CreateError(
                root,
                "contradicts max_size: 0, which disables saving. Remove either one."
            )
            : options;
    }
}
