using HaAgent.Testing.Processes;

namespace HaAgent.Shared.Agents;

/// <summary>Mounts a file system that has no free space. The test is skipped if this user cannot mount one.</summary>
internal static class FullDisk
{
    public static async Task<SmallVolume> MountAsync(string directory)
    {
        if (await SmallVolume.GetUnavailableReasonAsync() is { } reason)
        {
            Assert.Skip(reason);
        }

        var volume = await SmallVolume.MountAsync(directory, mebibytes: 1);
        volume.Fill();
        return volume;
    }
}
