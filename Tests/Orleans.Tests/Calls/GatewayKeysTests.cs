using Orleans.Raft.Client;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// Tests how a client finds the silo of a group's leader. Each grain key is always routed to the same gateway, but the
/// client does not know at first which one.
/// </summary>
public sealed class GatewayKeysTests
{
    private readonly GatewayKeys _keys = new();

    [Fact]
    public void Calls_go_to_the_leaders_silo_once_a_key_for_it_is_known()
    {
        int calls = 0;
        while (Call(1, "silo-3", Three) != "silo-3") Assert.True(++calls < 100);
        for (int i = 0; i < 100; i++) Assert.Equal("silo-3", Call(1, "silo-3", Three));
        // Another group has another leader.
        calls = 0;
        while (Call(2, "silo-1", Three) != "silo-1") Assert.True(++calls < 100);
        for (int i = 0; i < 100; i++) Assert.Equal("silo-1", Call(2, "silo-1", Three));
    }

    [Fact]
    public void After_a_failure_another_silo_is_tried()
    {
        for (int i = 0; i < 100; i++) Call(1, "silo-2", Three);
        int key = _keys.Choose(1);
        Assert.Equal("silo-2", Three(key));
        _keys.Fail(1, key);
        int tries = 0;
        while (Three(key = _keys.Choose(1)) == "silo-2")
        {
            _keys.Fail(1, key);
            Assert.True(++tries < 4, "the silo that gave no answer is asked again and again");
        }
    }

    [Fact]
    public void A_silo_that_gave_no_answer_for_one_group_is_avoided_for_all_groups_while_others_answer()
    {
        for (uint group = 1; group <= 3; group++)
            for (int i = 0; i < 10; i++) Call(group, $"silo-{group}", Three);
        int unheard = _keys.Choose(2);
        Assert.Equal("silo-2", Three(unheard));
        _keys.Fail(2, unheard);
        for (int i = 0; i < 50; i++)
            for (uint group = 1; group <= 3; group++)
                Assert.NotEqual("silo-2", Call(group, group == 1 ? "silo-1" : "silo-3", Three));
    }

    [Fact]
    public void A_silo_that_gave_no_answer_is_used_again_once_it_leads_and_answers()
    {
        for (int i = 0; i < 10; i++) Call(1, "silo-2", Three);
        int unheard = _keys.Choose(1);
        Assert.Equal("silo-2", Three(unheard));
        _keys.Fail(1, unheard);
        int calls = 0;
        while (Call(1, "silo-2", Three) != "silo-2") Assert.True(++calls < 100);
    }

    [Fact]
    public void A_silo_that_cannot_serve_a_group_is_asked_again_only_after_all_others()
    {
        for (int i = 0; i < 10; i++) Call(1, "silo-2", Three);
        var asked = new List<string>();
        for (int i = 0; i < 3; i++)
        {
            int key = _keys.Choose(1);
            asked.Add(Three(key));
            _keys.Learn(1, key, Three(key), leader: null, cannotServe: true);
        }
        Assert.Equal(["silo-1", "silo-2", "silo-3"], asked.Order());
        // Then all silos are asked again.
        Assert.InRange(_keys.Choose(1), 0, 255);
    }

    [Fact]
    public void If_no_grain_key_gets_an_answer_new_keys_are_tried_up_to_the_limit()
    {
        for (int i = 0; i < 1000; i++)
        {
            int key = _keys.Choose(1);
            Assert.InRange(key, 0, 255);
            _keys.Fail(1, key);
        }
        Assert.True(Enumerable.Range(0, 1000).Select(_ =>
        {
            int key = _keys.Choose(1);
            _keys.Fail(1, key);
            return key;
        }).Distinct().Count() > 3);
    }

    [Fact]
    public void A_gateway_that_came_back_is_found_by_new_keys()
    {
        // The keys in use lead to the two gateways that stayed. Only new keys lead to the third.
        for (int i = 0; i < 200; i++) Call(1, "silo-1", key => key < 8 ? $"silo-{key % 2 + 1}" : Three(key));
        int calls = 0;
        while (Call(1, "silo-3", key => key < 8 ? $"silo-{key % 2 + 1}" : Three(key)) != "silo-3")
            Assert.True(++calls < 1000);
    }

    [Fact]
    public void Keys_stay_below_the_limit_if_no_key_leads_to_the_leaders_silo()
    {
        for (int i = 0; i < 20_000; i++)
        {
            int key = _keys.Choose(1);
            Assert.InRange(key, 0, 255);
            _keys.Learn(1, key, "silo-1", "silo-9");
        }
    }

    private static string Three(int key) => $"silo-{key % 3 + 1}";

    private string Call(uint group, string leader, Func<int, string> leadsTo)
    {
        int key = _keys.Choose(group);
        _keys.Learn(group, key, leadsTo(key), leader);
        return leadsTo(key);
    }
}
