using System.Reflection;
using System.Runtime.InteropServices;
using System.Text.RegularExpressions;
using HaAgent.Platform.Linux;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Packages;

/// <summary>Lets clang compare the declarations in <c>HaAgent.Platform</c> with each platform's headers.</summary>
public partial class LibcAbiTests
{
    private const string Headers =
        "dirent errno fcntl limits linux/watchdog poll sched signal spawn stddef sys/file sys/inotify "
        + "sys/ioctl sys/mman sys/prctl sys/resource sys/shm sys/stat sys/syscall sys/timerfd sys/wait time unistd "
        + "sys/socket netinet/in netinet/tcp net/if_arp linux/capability linux/if_ether linux/rtnetlink "
        + "linux/inet_diag linux/sock_diag sys/statvfs";

    /// <summary>The sizes and values that code outside of <c>HaAgent.Platform</c> relies on.</summary>
    private static readonly string[] Assumptions =
    [
        "sizeof(sigset_t) == 128 && sizeof(posix_spawnattr_t) <= 1024 && sizeof(posix_spawn_file_actions_t) <= 512",
        "sizeof(struct itimerspec) == 32 && sizeof(struct inotify_event) == 16 && sizeof(struct watchdog_info) == 40",
        "offsetof(struct dirent64, d_reclen) == 16 && offsetof(struct dirent64, d_name) == 19",
        "WDIOC_GETSUPPORT == 0x80285700 && WDIOC_SETTIMEOUT == 0xC0045706 && WDIOC_GETTIMEOUT == 0x80045707",
        "TFD_CLOEXEC == O_CLOEXEC && IN_CLOEXEC == O_CLOEXEC && IN_NONBLOCK == O_NONBLOCK",
        "SOCK_CLOEXEC == O_CLOEXEC && SOCK_NONBLOCK == O_NONBLOCK && _LINUX_CAPABILITY_VERSION_3 == 0x20080522",
        "sizeof(struct ifaddrmsg) == 8 && sizeof(struct inet_diag_sockid) == 48 && sizeof(struct nlmsghdr) == 16",
    ];

    [Theory(Explicit = true)]
    [InlineData("x86_64")]
    [InlineData("aarch64")]
    public async Task ConstantsAndLayoutsMatchHeaders(string architecture)
    {
        var constants = FindConstants().ToList();
        string[] source =
        [
            .. Headers.Split(' ').Select(header => $"#include <{header}.h>"),
            .. constants
                .Concat(DescribeLayouts())
                .Concat(Assumptions)
                .Select(check => $"_Static_assert({check}, \"\");"),
        ];
        string[] defines = ["-D_GNU_SOURCE", $"-DIsArm64={(architecture == "aarch64" ? 1 : 0)}"];

        var result = await CommandRunner.RunAsync(
            "clang",
            [$"--target={architecture}-linux-gnu", "-fsyntax-only", .. defines, "-x", "c", "-"],
            TimeSpan.FromMinutes(1),
            input: string.Join('\n', source)
        );

        Assert.True(result.ExitCode == 0, result.Err);
        Assert.Contains(constants, check => check.Contains("(O_DIRECTORY)", StringComparison.Ordinal));
    }

    /// <summary>Reads the sources, because a property returns only the value for this machine.</summary>
    private static IEnumerable<string> FindConstants() =>
        from file in Directory.GetFiles(Checkout.GetPath("src/HaAgent.Platform/Linux"), "Libc*.cs")
        from match in Constant().Matches(File.ReadAllText(file))
        select $"(long)({match.Groups["name"]}) == ({match.Groups["value"]})";

    private static IEnumerable<string> DescribeLayouts() =>
        [
            .. Describe<PollFd>("pollfd", "fd events revents"),
            .. Describe<ResourceLimit>("rlimit", "rlim_cur rlim_max"),
            .. Describe<SharedMemoryStatus>("shmid_ds", "shm_perm.__key shm_perm.uid shm_cpid shm_nattch"),
            .. Describe<TimeSpec>("timespec", "tv_sec tv_nsec"),
            .. Describe<StatVfsBuffer>("statvfs", "f_frsize f_blocks f_bfree f_bavail f_files f_favail f_flag"),
            .. Describe<StatxBuffer>(
                "statx",
                "stx_mask stx_nlink stx_uid stx_gid stx_mode stx_ino stx_btime.tv_sec stx_btime.tv_nsec stx_dev_major stx_dev_minor"
            ),
        ];

    /// <param name="members">The C name of each field of <typeparamref name="T"/>, in the same order.</param>
    private static IEnumerable<string> Describe<T>(string structure, string members)
    {
        const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;
        var fields = typeof(T).GetFields(Instance);
        Assert.Equal(fields.Length, members.Split(' ').Length);
        yield return $"sizeof(struct {structure}) == {Marshal.SizeOf<T>()}";
        foreach (var (field, member) in fields.Zip(members.Split(' ')))
        {
            yield return $"offsetof(struct {structure}, {member}) == {Marshal.OffsetOf<T>(field.Name)}";
            yield return $"sizeof(((struct {structure} *)0)->{member}) == {Marshal.SizeOf(field.FieldType)}";
        }
    }

    [GeneratedRegex(@"(const|static) (?!string|nint)\w+ (?<name>[A-Z][A-Z_\d]+(_[a-z_\d]+)?) =>? (?<value>[^;]+);")]
    private static partial Regex Constant();
}
