using System.Reflection;
using System.Text;
using System.Text.Json.Serialization;
using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Control;

/// <summary>Control messages as records with named members.</summary>
public sealed class ControlRecordTests
{
    private const string Group = "\"AQIBAQICAwQFAgEGbm9kZS0xAgZub2RlLTI=\"";
    private const string Store = """{"Value":"00000009-0009-0009-0000-000000000000"}""";

    /// <summary>Every message with every member, as version 0.8.0 writes it. Never change these texts.</summary>
    private static readonly string[] s_released =
    [
        $$"""
        {"$type":"NodeReport","Boot":7,"Number":8,"Map":{"Controller":3,"Number":9},"Zone":"z","IsFull":true,
        "Groups":[{"Descriptor":{{Group}},"Term":5,"Bytes":1000,"Keys":10,"OperationsPerSecond":12.5,
        "LoadSplitKey":"AQI=","Members":[{"Id":2,"IsCaughtUp":true,"SilentFor":"00:00:00.0300000"}],
        "Merges":{"Last":3,"HasTaken":true,"Frozen":4,"Incoming":5},
        "Load":{"Writes":1.5,"Reads":2,"IsUnknown":true,"NeedsCore":true,
        "Advice":{"Verdict":4,"Key":"AQI=","SpanningTenths":3}
        }
        }],"Left":[9],"Unready":[{"Group":4,"Replica":6,"ConfigVersion":8}],"Joining":[{"Name":"n","Store":{{Store}}}],
        "MergeTroubles":[{"Merge":9,"Reason":"too large"}],"Level":7,"Engine":0}
        """,
        $$"""
        {"$type":"Orders","Controller":4,"Boot":7,"Number":8,"Since":9,"Revision":10,
        "Nodes":[{"Name":"n","Store":{{Store}},"Zone":"","Intent":1}],"Groups":[{{Group}}],"ToDo":[
        {"$type":"AddLearner","ConfigVersion":2,"Node":"n","InsteadOf":"m","Group":1,"Reason":"r"},
        {"$type":"Promote","ConfigVersion":3,"Learner":4,"Removed":1,"Group":2,"Reason":"r"},
        {"$type":"RemoveReplica","ConfigVersion":4,"Replica":5,"GaveUpOn":"n","Group":3,"Reason":"r"},
        {"$type":"Transfer","To":"n","Group":4,"Reason":"r"},
        {"$type":"Split","RangeVersion":6,"Key":"aw==","Child":7,"Group":5,"Reason":"r"},
        {"$type":"Freeze","Merge":11,"RangeVersion":12,"Target":9,"TargetNode":"n","Group":8,"Reason":"r"},
        {"$type":"Abandon","Merge":11,"Group":9,"Reason":"r"},{"$type":"Thaw","Merge":11,"Group":8,"Reason":"r"}],
        "Merged":[{"Group":8,"Into":2}],"NextGroup":10,"Level":7}
        """,
        """{"$type":"Dismissal","ToDo":[{"$type":"Retire","Replica":4,"ConfigVersion":5,"Group":3,"Reason":"r"}]}""",
        $$"""{"$type":"Redirect","Leader":"n","Meta":{{Group}}}""",
        $$"""
        {"$type":"MergePart","Target":4,
        "Chunk":{"Merge":7,"Source":{{Group}},"OffsetBytes":1,"TotalBytes":5,"Checksum":6}
        }
        """,
        """{"$type":"MergeChanges","Target":4,"Merge":7}""",
        """{"$type":"MergeReply","Merge":7,"Status":2,"NextOffsetBytes":2,"Text":"t"}""",
        """{"$type":"StepsCall","Call":1,"Group":2,"Batch":"AQI="}""",
        """{"$type":"StepsReply","Call":1,"Answers":"AQI="}""",
        $$"""{"$type":"Introduction","Nodes":[{"Name":"n","Store":{{Store}}}]}""",
        """{"$type":"Newcomer","Name":"n","Replica":4,"ExpelledCount":1}""",
        """{"$type":"SpaceNotice","State":1}""",
        """{"$type":"RecoveryMessage","Call":1,"IsSurvey":true}""",
        """{"$type":"NodeNotice","IsStopping":true,"IsNew":true}""",
        """{"$type":"Outlook","Seen":{"IsNew":true},"WhyWait":"a","WhatStopCosts":"b","WhyNotRedundant":"c"}""",
        """{"$type":"StrainNotice","IsBusy":true,"IsSlow":true}""",
        """{"$type":"Probe","Number":1,"Lag":"00:00:01"}""",
        """{"$type":"ProbeEcho","Number":1,"Lag":"00:00:01"}""",
    ];

    [Fact]
    public void Every_released_record_is_read_with_all_its_members()
    {
        foreach (string json in s_released)
            Assert.Equal(json.ReplaceLineEndings(""), Encoding.UTF8.GetString(ControlJson.Write(Read(json)!)));
    }

    [Fact]
    public void Every_kind_of_message_has_a_name_and_a_released_text()
    {
        Type[] kinds = [.. typeof(ControlMessage).Assembly.GetTypes().Where(t => t.BaseType == typeof(ControlMessage))];
        Assert.Equal(kinds.ToHashSet(),
            [.. typeof(ControlMessage).GetCustomAttributes<JsonDerivedTypeAttribute>().Select(one => one.DerivedType)]);
        Assert.Equal(kinds.ToHashSet(), [.. s_released.Select(json => Read(json)!.GetType())]);
    }

    [Fact]
    public void Members_of_a_later_version_are_skipped_at_every_depth()
    {
        foreach (string json in s_released)
        {
            string later = json.Replace("}", ""","Later":{"a":[1,null]}}""", StringComparison.Ordinal);
            Assert.Equal(ControlJson.Write(Read(json)!), ControlJson.Write(Read(later)!));
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("null")]
    [InlineData("{}")]
    [InlineData("""{"$type":"Later"}""")]
    [InlineData("""{"$type":"Dismissal"}""")]
    [InlineData("""{"$type":"Dismissal","ToDo":null}""")]
    [InlineData("""{"$type":"Dismissal","ToDo":[null]}""")]
    [InlineData("""{"$type":"Dismissal","ToDo":[{"Group":1,"Reason":"r"}]}""")]
    [InlineData("""{"$type":"Introduction","Nodes":[{}]}""")]
    [InlineData("""{"$type":"Newcomer","Name":""}""")]
    [InlineData("""{"$type":"Redirect","Meta":"AQI="}""")]
    [InlineData("""{"$type":"MergeChanges","Target":4294967296}""")]
    public void A_record_that_lacks_a_part_or_holds_a_wrong_one_is_refused(string json) => Assert.Null(Read(json));

    private static ControlMessage? Read(string json) => ControlJson.Read(Encoding.UTF8.GetBytes(json));
}
